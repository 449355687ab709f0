#!/usr/bin/env bash
# cert-manager issues and renews the servers' certificate and its CA, set up as in the manual, while a client writes.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'renewals by cert-manager'
# shellcheck source=tests/e2e/support/issuer/lib.sh
source "$(dirname "$0")/../support/issuer/lib.sh"

# Starts a renewal in the same way as `cmctl renew`.
renew() { # CERTIFICATE
	kube patch certificate "$1" --subresource status --type merge -p '{"status": {"conditions": [{"type": "Issuing", "status": "True"}]}}'
}
all_load() { refresh_volumes && until_true 600 on_all presents consul-issued-tls; }

# Earlier releases printed a Role without these optional permissions.
revoke_reading_of_issuers() {
	kube get roles -o json |
		jq '.items[].rules |= map(.resources -= ["issuers", "certificaterequests"] | select(.resources != []))' | kube replace -f - &&
		until_true 120 may_not_read_issuers
}
may_not_read_issuers() { [ "$(kube auth can-i get issuers --as "$(ci_user)")" = no ]; }

new_locked_namespace issuer
cert_manager_start >/dev/null || exit 1
check "the manual's Issuer becomes ready" apply_manual_example
issuer=$'certificateIssuer: {name: consul}\ncertificateNames: [consul.example.org, 203.0.113.7]'
write_file "$issuer"
check 'an administrator grants the printed Role' grant_printed_role
ci deploy --values "$file" --preflight
expect 'the preflight checks the Issuer' 0 'Issuer "consul" is ready'
check 'the administrator revokes the optional permissions' revoke_reading_of_issuers
check 'the Certificate has only fields that cert-manager defines' kube apply --dry-run=server --validate=strict \
	-f <("$KUBECTL_CONSUL" deploy -n "$namespace" --values "$file" --secrets=none -o json | jq -e '.items[] | select(.kind == "Certificate")')
ci deploy --values "$file" --yes --timeout 10m
expect 'deploy waits for the issuer' 0 '^certificate.cert-manager.io/consul created' '^HEALTHY' '^renewal +handled by cert-manager'
check 'deploy has created no CA of its own' prints_nothing kube get secret consul-ca consul-tls --ignore-not-found -o name
check 'the certificate has the names from the values' \
	grep 'consul.example.org.*203.0.113.7' <(presented_by consul-0 | openssl x509 -noout -ext subjectAltName)
check 'health has no warning' has_no_warning

# ------------------------------------------------------------------------------------------------ renewals

before=$(servers_now)
secret_of consul-issued-tls 'ca\.crt' >"$scratch/first-ca.crt"
measure_start -c "$scratch/first-ca.crt"
check 'cert-manager renews the certificate' reissued_by consul-issued-tls renew consul
check 'all servers load it without help' all_load

check 'cert-manager renews the CA' reissued_by consul-issuer-ca renew consul-issuer-ca
check 'cert-manager renews the certificate with the new CA' reissued_by consul-issued-tls renew consul
check "the servers' Secret has the new CA" test "$(secret_of consul-issued-tls 'ca\.crt')" = "$(secret_of consul-issuer-ca 'tls\.crt' || echo none)"
check 'all servers load both' all_load
check 'a client with the first CA still trusts the servers' openssl verify -CAfile "$scratch/first-ca.crt" <(presented_by consul-0)
plugin health -n "$namespace"
expect 'health reports that the ConfigMap has the old CA' 0 'CON533' 'next +kubectl consul deploy --secrets=only'
ci deploy --values "$file" --yes
expect 'the next deploy updates the ConfigMap' 0 '^configmap/consul-ca configured'
check 'the ConfigMap has the new CA' is_published
check 'health has no warning after the renewals' has_no_warning
check 'a backup succeeds' backup_succeeds first
ci diff --values "$file"
expect 'diff shows no difference' 0
key=$(secret_of consul-issued-tls 'tls\.key')
plugin rotate certs -n "$namespace"
expect 'rotate leaves the renewal to the issuer' 4 'cert-manager renews secret/consul-issued-tls'
check 'rotate has not written the Secret' test "$(secret_of consul-issued-tls 'tls\.key')" = "${key:-none}"
measured 'renewals of the certificate and the CA'

# -------------------------------------------------------------------------------------------- bad renewals
# tests/cli/certificates.c covers the other ways in which a Secret can be unusable.

patch_spec() { kube patch certificate consul --type merge -p "$(jq "{spec: ($1)}" <<<"$spec")"; } # FILTER of the correct spec
spec=$(kube get certificate consul -o 'jsonpath={.spec}')
check "cert-manager issues a certificate without the servers' name" \
	reissued_by consul-issued-tls patch_spec '.dnsNames -= ["server.dc1.consul"]'
plugin restart -n "$namespace" --yes
expect 'restart refuses without the name' 4 'not valid for server.dc1.consul'
check 'cert-manager issues a certificate without clientAuth' reissued_by consul-issued-tls patch_spec '.usages -= ["client auth"]'
check 'health reports the unusable Secret' has_finding CON532
write_file "$issuer"$'\nconfig: {log_level: debug}'
ci deploy --values "$file" --yes --force-conflicts
expect 'deploy refuses to replace the servers' 4 'clientAuth'
check 'cert-manager issues a correct certificate' reissued_by consul-issued-tls patch_spec .
check 'all servers load it' all_load
check 'no server has restarted so far' servers_are "$before"
plugin restart consul-2 -n "$namespace" --yes
expect 'a restarted server rejoins with the renewed CA' 0 '3/3 voters'
measured 'bad renewals and a restart'
measure_stop
