// SPDX-License-Identifier: Apache-2.0

// This program follows a configuration file with viper, and prints the setting "version" whenever it loads the file.
package main

import (
	"fmt"
	"log"
	"os"

	"github.com/fsnotify/fsnotify"
	"github.com/spf13/viper"
)

func main() {
	viper.SetConfigFile(os.Args[1])
	if err := viper.ReadInConfig(); err != nil {
		log.Fatal(err)
	}
	report := func() { fmt.Printf("loaded %s\n", viper.GetString("version")) }
	viper.OnConfigChange(func(fsnotify.Event) { report() })
	viper.WatchConfig()
	report()
	select {}
}
