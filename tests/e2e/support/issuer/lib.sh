# shellcheck shell=bash disable=SC2154
# Helpers for the tests with cert-manager. Source this file after lib.sh and after the_rest_is_long.
# shellcheck source=tests/e2e/support/unattended/lib.sh
source tests/e2e/support/unattended/lib.sh
# shellcheck source=tests/e2e/support/neighbors/lib.sh
source tests/e2e/support/neighbors/lib.sh

# Applies issuer.yaml exactly as the manual shows it: a dedicated CA and the Issuer "consul".
apply_manual_example() {
	sed -n '/^    # issuer.yaml$/,/^$/s/^    //p' src/manual/certificates.md | kube apply -f - && wait_for_issuer consul
}

wait_for_issuer() { kube wait --for condition=Ready "issuer/$1" --timeout 5m; } # NAME

add_ca_issuer() { # NAME SECRET
	kube apply -f - <<<"---
{apiVersion: cert-manager.io/v1, kind: Issuer, metadata: {name: $1}, spec: {ca: {secretName: $2}}}"
}

has_changed() { local now && now=$(secret_of "$1" 'tls\.crt') && [ "$now" != "$2" ]; } # SECRET FORMER

# Runs COMMAND, and waits until cert-manager has written another certificate to SECRET.
reissued_by() { # SECRET COMMAND…
	local former
	former=$(secret_of "$1" 'tls\.crt')
	"${@:2}" && until_true 300 has_changed "$1" "$former"
}

# A changed pod makes the kubelet update its volumes at once.
refresh_volumes() { kube annotate pod --all --overwrite "test/renewed=$EPOCHREALTIME"; }

has_finding() { plugin health -n "$namespace" -o json && jq -r '.findings[].code' <<<"$out" | grep "$1"; } # CODE
has_no_warning() { plugin health -n "$namespace" && [ "$code" = 0 ] && ! grep -A3 -E '^warning CON(5[123]|136)' <<<"$out"; }
has_no_certificate() { prints_nothing kube get certificate/consul secret/consul-issued-tls --ignore-not-found -o name; }
is_published() {
	local ca
	ca=$(kube get configmap consul-ca -o 'jsonpath={.data.ca\.crt}') && [ "$ca" = "$(secret_of consul-issued-tls 'ca\.crt')" ]
}

# Runs the first command that health has printed.
follow_advice() {
	local command
	command=$(sed -n 's/^    next   //p' <<<"$out" | grep -m 1 .) && PATH=$(dirname "$KUBECTL_CONSUL"):$PATH sh -c "$command"
}
