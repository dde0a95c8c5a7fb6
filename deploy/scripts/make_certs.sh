#!/bin/sh
# Creates the CAs and certificates for a cluster's processes and operators (deploy/docs/operating/cluster.md).
#
#   make_certs.sh DIR [--nodes N] [--frontends N] [--operators N] [--apis N] [--mx N] [--relays N]
#
# Creates these files in DIR, all with mode 0600: a .pem and a .key file for each of node-ca, frontend-ca and operator-ca (valid for 10 years),
# and for each process and operator: node-1, frontend-1, operator-1 and so on (valid for 2 years). Existing files are not changed, so a later
# run with larger numbers adds processes. To renew a certificate, delete its two files before a run. Keep the CAs' keys in a safe place.
# With --apis it also creates api-ca, and api-1 ... for `pillarbox api`; with --mx, mx-ca and mx-1 ... for `pillarbox mx`;
# with --relays, relay-ca and relay-1 ... for `pillarbox relay`.
set -eu

usage() {
    echo "usage: make_certs.sh DIR [--nodes N] [--frontends N] [--operators N] [--apis N] [--mx N] [--relays N]" >&2
    exit 2
}

number() {
    case $1 in
    '' | *[!0-9]*) usage ;;
    esac
    echo "$1"
}

[ $# -ge 1 ] || usage
case $1 in
-*) usage ;;
esac
dir=$1
shift
nodes=3
frontends=1
operators=1
apis=0
mx=0
relays=0
while [ $# -gt 0 ]; do
    [ $# -ge 2 ] || usage
    case $1 in
    --nodes) nodes=$(number "$2") ;;
    --frontends) frontends=$(number "$2") ;;
    --operators) operators=$(number "$2") ;;
    --apis) apis=$(number "$2") ;;
    --mx) mx=$(number "$2") ;;
    --relays) relays=$(number "$2") ;;
    *) usage ;;
    esac
    shift 2
done
command -v openssl >/dev/null || {
    echo "make_certs.sh: the openssl command is missing" >&2
    exit 1
}
umask 077
mkdir -p "$dir"
work=$(mktemp -d "$dir/.making.XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM

# Whether NAME must be made. A certificate without its key, or the other way round, is an error.
wanted() {
    if [ -e "$dir/$1.pem" ] && [ -e "$dir/$1.key" ]; then
        return 1
    fi
    if [ -e "$dir/$1.pem" ] || [ -e "$dir/$1.key" ]; then
        echo "make_certs.sh: $dir has only one of $1.pem and $1.key; restore the missing file, or delete the other to create a new pair" >&2
        exit 1
    fi
}

# The certificate comes last, so that a certificate always has its key.
keep() {
    mv "$work/$1.key" "$dir/$1.key"
    mv "$work/$1.pem" "$dir/$1.pem"
    echo "$dir/$1.pem"
}

quietly() {
    "$@" 2>"$work/log" || {
        cat "$work/log" >&2
        exit 1
    }
}

# ca NAME WORDS
ca() {
    wanted "$1" || return 0
    quietly openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650 -subj "/CN=Pillarbox $2 CA" \
        -addext "basicConstraints=critical,CA:TRUE,pathlen:0" -addext "keyUsage=critical,keyCertSign,cRLSign" \
        -keyout "$work/$1.key" -out "$work/$1.pem"
    keep "$1"
}

# leaf NAME CA
leaf() {
    wanted "$1" || return 0
    printf '%s\n' "basicConstraints=critical,CA:FALSE" "keyUsage=critical,digitalSignature" \
        "extendedKeyUsage=serverAuth,clientAuth" >"$work/ext"
    quietly openssl req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj "/CN=$1" -keyout "$work/$1.key" \
        -out "$work/csr"
    quietly openssl x509 -req -in "$work/csr" -CA "$dir/$2.pem" -CAkey "$dir/$2.key" -set_serial "0x$(openssl rand -hex 15)" \
        -days 730 -extfile "$work/ext" -out "$work/$1.pem"
    keep "$1"
}

# leaves KIND COUNT
leaves() {
    i=1
    while [ "$i" -le "$2" ]; do
        leaf "$1-$i" "$1-ca"
        i=$((i + 1))
    done
}

ca node-ca node
ca frontend-ca frontend
ca operator-ca operator
leaves node "$nodes"
leaves frontend "$frontends"
leaves operator "$operators"
[ "$apis" -eq 0 ] || ca api-ca API
leaves api "$apis"
[ "$mx" -eq 0 ] || ca mx-ca MX
leaves mx "$mx"
[ "$relays" -eq 0 ] || ca relay-ca relay
leaves relay "$relays"
