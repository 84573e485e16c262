#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# certificates.sh DIR: makes CAs, certificates and lists of revoked certificates for tests, with openssl(1).
set -eu
mkdir -p "$1"
cd "$1"

# authority NAME: a CA with NAME.crt and NAME.key
authority() {
	mkdir "$1.ca"
	: >"$1.ca/index.txt"
	echo 1000 >"$1.ca/serial"
	echo 01 >"$1.ca/crlnumber"
	cat >"$1.cnf" <<-TEXT
		[ca]
		default_ca = this
		[this]
		new_certs_dir = $1.ca
		database = $1.ca/index.txt
		serial = $1.ca/serial
		crlnumber = $1.ca/crlnumber
		certificate = $1.crt
		private_key = $1.key
		default_md = sha256
		default_days = 365
		default_crl_days = 30
		policy = any
		unique_subject = no
		[any]
		commonName = optional
		organizationName = optional
		[server]
		subjectAltName = DNS:localhost,IP:127.0.0.1
		extendedKeyUsage = serverAuth,clientAuth
		[elsewhere]
		subjectAltName = DNS:elsewhere.example,IP:127.0.0.9
		extendedKeyUsage = serverAuth,clientAuth
		[client]
		subjectAltName = DNS:client.example
		extendedKeyUsage = clientAuth
		[host]
		subjectAltName = DNS:client.example
		extendedKeyUsage = serverAuth
		[authority]
		basicConstraints = critical,CA:true
	TEXT
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$1.key" -out "$1.crt" \
		-addext keyUsage=critical,keyCertSign,cRLSign \
		-subj "/CN=$1" -days 3650
}

# certificate NAME CA KIND [OPTION...]: NAME.crt and NAME.key. The common name is NAME, or $subject if that is set.
# The key is on the curve $curve, or on P-256.
certificate() {
	name=$1 ca=$2 kind=$3
	shift 3
	openssl req -newkey ec -pkeyopt "ec_paramgen_curve:${curve:-P-256}" -nodes -keyout "$name.key" \
		-out "$name.csr" -subj "${subject:-/CN=$name}"
	openssl ca -batch -notext -config "$ca.cnf" -extensions "$kind" -in "$name.csr" -out "$name.crt" "$@"
}

authority ca
authority other
certificate server ca server
certificate renewed ca server -days 10
certificate alice ca client
certificate bob ca client
certificate root ca client
(subject=/O=nameless && certificate nameless ca client)
certificate late ca client -startdate 20200101000000Z -enddate 20200201000000Z
certificate early ca client -startdate 20990101000000Z -enddate 20990201000000Z
certificate host ca host
certificate mallory other client
certificate elsewhere ca elsewhere
certificate foreign other server
certificate expired ca server -startdate 20200101000000Z -enddate 20200201000000Z
certificate early ca server -startdate 20990101000000Z -enddate 20990201000000Z
certificate revoked ca server
cat ca.crt other.crt >both.crt
authority inner
openssl req -new -key inner.key -subj /CN=inner -out inner.csr
openssl ca -batch -notext -config ca.cnf -extensions authority -in inner.csr -out inner.crt
certificate below inner server
cat below.crt inner.crt >chain.crt
curve=P-384
certificate strong ca server
openssl ca -config ca.cnf -gencrl -out none.crl
openssl ca -config ca.cnf -revoke bob.crt
openssl ca -config ca.cnf -gencrl -out bob.crl
openssl ca -config ca.cnf -gencrl -crl_lastupdate 20200101000000Z -crl_nextupdate 20200201000000Z -out old.crl
openssl crl -in bob.crl -outform DER -out bob.der
openssl ca -config ca.cnf -revoke revoked.crt
openssl ca -config ca.cnf -gencrl -out revoked.crl
openssl ca -config other.cnf -revoke mallory.crt
openssl ca -config other.cnf -gencrl -out mallory.crl
openssl crl -in mallory.crl -outform DER -out mallory.der
openssl x509 -in server.crt -outform DER -out server.der
