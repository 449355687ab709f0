#!/usr/bin/env bash
# `health --from` against an oracle: generated pods really call Consul, and record the result. See from_oracle.py.
#
#   ORACLE_SEED        selects other combinations
#   ORACLE_ONLY        families or workloads, for example "sidecar file-3"; see from_oracle_cases.py
#   ORACLE_KEEP_PODS   1: keeps the pods and their namespaces
#   ORACLE_LANES       the number of concurrent checks (4)
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'health --from against an oracle'
needs_quiet_lab
needs_default_timers
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab can run tests/e2e/support/shop"; exit 0; }

SHOP_IMAGE=$(tests/e2e/support/shop/get image 2>"$scratch/image") || { cat "$scratch/image" && exit 1; }
export SHOP_IMAGE

keep_namespaces() {
	echo "# to clean up: kubectl delete namespace ${namespaces[*]}"
	namespaces=()
}
[ -z "${ORACLE_KEEP_PODS:-}" ] || at_exit keep_namespaces

new_namespace oracle-tls
must_deploy --replicas 1 --acls
new_namespace oracle-plain
must_deploy --replicas 1 --acls --no-tls
new_namespace oracle-apps
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other -keyout /dev/null -out "$scratch/other.crt" 2>/dev/null
python3 -Bu "$(dirname "$0")/../support/oracles/from_oracle.py" "${namespaces[@]}" "$scratch/other.crt" "${ORACLE_SEED:-1}"
