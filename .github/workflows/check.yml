# SPDX-License-Identifier: Apache-2.0
# The tiers of docs/internals/testing.md, on Debian 12. Mounts and network namespaces need a privileged container.
name: check

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    name: ${{ matrix.target }}
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: debian:12
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        # Changes get the first list. The second one takes hours, and runs once a week or on request.
        target: >-
          ${{ fromJSON(contains(fromJSON('["push", "pull_request"]'), github.event_name)
              && '["lint", "check-quick", "check", "check-exhaustive", "check-sanitize-short"]'
              || '["check-sanitize", "check-long"]') }}
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the tests of upgrades build former releases
      - run: ./bootstrap packages ${{ matrix.target == 'check-long' && 'long' || '' }} >/tmp/packages
      - run: DEBIAN_FRONTEND=noninteractive xargs -a /tmp/packages apt-get install -y --no-install-recommends
      - if: matrix.target == 'check-long'
        uses: actions/setup-go@v7
        with:
          go-version: stable # Debian's is too old to build a recent etcd
          cache: false
      - run: ./bootstrap
      # While CI is set, a skipped case fails the run. Some long tests need more than this machine has.
      - run: make -C build -j"$(nproc)" ${{ matrix.target }} ${{ matrix.target == 'check-long' && 'CI=' || '' }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs of ${{ matrix.target }}
          path: build/**/tests/**/*.log
