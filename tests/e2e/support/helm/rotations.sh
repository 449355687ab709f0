# shellcheck shell=bash
# What the tests of rotations on the stand-in chart share.
# shellcheck source=tests/e2e/support/helm/lib.sh
source "$(dirname "$0")/../support/helm/lib.sh"

the_rest_is_long 'rotations on a release'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses" && exit 0; }

addresses_of() { kube get pods -l "component=$1" -o jsonpath='{.items[*].status.podIP}' | grep .; } # server|client
ring() { consul_in "$servers-0" keyring -list | awk '$1 ~ /=$/ { print $1 }' | sort -u; }
stored_certificate() { secret_of "$servers-cert" 'tls\.crt'; }
fingerprint() { openssl x509 -noout -fingerprint; }
stored_names() { stored_certificate | openssl x509 -noout -ext subjectAltName | tail -n +2 | tr -d ' ' | tr , '\n' | sort; }
server_processes() { kube get pods -l component=server -o jsonpath='{.items[*].status.containerStatuses[*].containerID}'; }
secret_versions() { kube get secrets -o jsonpath='{.items[*].metadata.resourceVersion}'; }

all_present_the_stored_certificate() {
	local addresses address stored
	addresses=$(addresses_of server) && stored=$(stored_certificate | fingerprint) || return
	for address in $addresses; do
		[ "$(openssl s_client -connect "$address:8501" </dev/null 2>/dev/null | fingerprint)" = "$stored" ] || return
	done
}

mkdir "$scratch/steps"
run_step() { (cd "$scratch/steps" && PATH=$scratch/bin:$PATH script -qec "$1" /dev/null <<<y); } # COMMAND

# Runs every command of the steps that `rotate ca` has printed, in $scratch/steps. AFTER is called with each command.
follow_ca_steps() { # AFTER
	local commands command
	mapfile -t commands < <(sed -nE 's/^ +((kubectl|openssl|awk) .*)/\1/p' <<<"$err")
	for command in "${commands[@]}"; do
		check "rotate ca: ${command:0:56}" run_step "$command"
		"$1" "$command"
	done
	check 'the new CA has signed the certificate' openssl verify -CAfile "$scratch/steps/new-ca.pem" <(stored_certificate)
	check 'the servers present that certificate' all_present_the_stored_certificate
	check 'the servers have only the new CA' diff "$scratch/steps/new-ca.pem" <(in_pod "$servers-0" cat /consul/tls/ca/tls.crt)
}
