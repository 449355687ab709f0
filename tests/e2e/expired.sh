#!/usr/bin/env bash
# The authority of a cluster of deploy expires: no server may be stopped, and the command that health prints is the cure.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

the_rest_is_long 'an authority that expires'

says() { plugin health -n "$namespace"; grep -q "$1" <<<"$out"; } # PATTERN

# The same authority, by its name and key, with an end in the past.
expired_authority() (
	cd "$scratch" || exit
	secret_of consul-ca 'tls\.crt' >old.crt
	secret_of consul-ca 'tls\.key' >ca.key
	printf '%s\n' '[ca]' default_ca=own '[own]' database=index new_certs_dir=. rand_serial=yes default_md=sha256 policy=any \
		x509_extensions=root '[any]' commonName=supplied '[root]' basicConstraints=critical,CA:true >ca.cnf
	: >index
	openssl x509 -x509toreq -in old.crt -signkey ca.key -out ca.csr
	openssl ca -batch -notext -preserveDN -config ca.cnf -selfsign -keyfile ca.key -in ca.csr \
		-startdate 200101000000Z -enddate "$(date -u -d '1 second ago' +%y%m%d%H%M%SZ)"
)

put() { kubectl -n "$namespace" patch secret "$1" -p "{\"data\":{\"$2\":\"$authority\"}}" >/dev/null; } # SECRET KEY

new_namespace expired
check 'deploy' deploy_ours --acls
read_token
authority=$(expired_authority 2>/dev/null | base64 -w 0)
put consul-ca tls.crt
put consul-tls ca.crt
check 'health sees it' until_true 120 says CON524
expect 'and advises rotate ca' 3 '^DEGRADED' "next +kubectl consul rotate ca -n $namespace"
plugin restart -n "$namespace" --yes
expect 'restart is refused' 4 'has expired'
plugin rotate certs -n "$namespace"
expect 'rotate certs names the cure' 4 'has expired' 'kubectl consul rotate ca'
plugin rotate ca -n "$namespace"
expect 'rotate ca is the cure' 0 'in place of the expired CA' '^HEALTHY'
plugin restart consul-2 -n "$namespace" --yes
expect 'a server that restarts connects again' 0 '3/3 voters'
