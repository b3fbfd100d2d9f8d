#!/usr/bin/env bash
# Makes the certificates of this folder anew. They hold for 100 years, but for those with dates.
set -euo pipefail
cd "$(dirname "$0")"
ec=(-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes)

own() { # NAME [ALTERNATIVE-NAMES]: a certificate that has signed itself
  openssl req -x509 "${ec[@]}" -days 36500 -keyout "$1.key" -out "$1.crt" -subj "/CN=$1" -addext "subjectAltName=${2:-DNS:$1}"
}
limited() { # NAME: one that has signed itself and may sign nothing, as those of MicroK8s
  openssl req -x509 "${ec[@]}" -days 36500 -keyout "$1.key" -out "$1.crt" -subj "/CN=$1" -addext "subjectAltName=DNS:$1" \
    -addext basicConstraints=critical,CA:FALSE -addext keyUsage=digitalSignature,keyEncipherment \
    -addext extendedKeyUsage=serverAuth,clientAuth
}
issued() { # NAME ALTERNATIVE-NAMES [OPTIONS]: one that the authority has issued
  openssl req "${ec[@]}" -keyout "$1.key" -subj "/CN=$1" -addext "subjectAltName=$2" "${@:3}" |
    openssl x509 -req -CA authority.crt -CAkey authority.key -days 36500 -copy_extensions copy -out "$1.crt"
}
dated() { # NAME FROM TO [ORIGINAL]: one that has signed itself and is valid between two days, with ORIGINAL's key and subject
  local temporary
  temporary=$(mktemp -d)
  touch "$temporary/index"
  printf '%s\n' '[ca]' 'default_ca=own' '[own]' "database=$temporary/index" "new_certs_dir=$temporary" 'policy=any' \
    'default_md=sha256' 'rand_serial=yes' '[any]' 'commonName=supplied' >"$temporary/settings"
  local original=${4:-$1} key=("${ec[@]}" -keyout "$1.key")
  [[ $original == "$1" ]] || key=(-new -key "$original.key")
  openssl req "${key[@]}" -subj "/CN=$original" -out "$temporary/request"
  openssl ca -batch -notext -selfsign -config "$temporary/settings" -keyfile "$original.key" -in "$temporary/request" \
    -startdate "${2}000000Z" -enddate "${3}000000Z" -out "$1.crt"
  rm -r "$temporary"
}

own shared
own cluster DNS:quorate,DNS:localhost,IP:127.0.0.1
own stranger
own authority
issued node DNS:localhost,IP:127.0.0.1
issued elsewhere DNS:elsewhere.example
issued member-1 DNS:cluster.example
issued member-2 DNS:cluster.example,DNS:two.example
issued server-only DNS:localhost,IP:127.0.0.1 -addext extendedKeyUsage=serverAuth
issued client-only DNS:localhost,IP:127.0.0.1 -addext extendedKeyUsage=clientAuth
limited limited
openssl pkey -in shared.key -aes256 -passout pass:secret -out locked.key
dated ended 20200101 20200201
dated early 21200101 21200201
own renewed-ca
dated renewed-ca-ended 20200101 20200201 renewed-ca
dated renewed-ca-early 21200101 21400101 renewed-ca
openssl req "${ec[@]}" -keyout of-renewed-ca.key -subj /CN=of-renewed-ca -addext subjectAltName=IP:127.0.0.1 |
  openssl x509 -req -CA renewed-ca.crt -CAkey renewed-ca.key -days 36000 -copy_extensions copy -out of-renewed-ca.crt
cp shared.key same-key.key
openssl req -x509 -key same-key.key -days 36500 -out same-key.crt -subj /CN=shared -addext subjectAltName=DNS:shared
rm -f authority.key renewed-ca.key ./*.srl
chmod 644 ./*.key
