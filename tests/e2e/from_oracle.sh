#!/usr/bin/env bash
# `health --from` against an oracle: generated pods really call Consul, and record the result. See from_oracle.py.
# ORACLE_SEED selects other combinations.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"
the_rest_is_long 'health --from against an oracle'
needs_quiet_lab

new_namespace oracle-tls
must_deploy --replicas 1 --acls
new_namespace oracle-plain
must_deploy --replicas 1 --acls --no-tls
new_namespace oracle-apps
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other -keyout /dev/null -out "$scratch/other.crt" 2>/dev/null
python3 "$(dirname "$0")/from_oracle.py" "${namespaces[@]}" "$scratch/other.crt" "${ORACLE_SEED:-1}"
