#!/usr/bin/env bash
# A CA rotation that commit 11991bd8 (format 8) has paused in the Secrets of the stand-in for HashiCorp's chart.
# shellcheck source=tests/e2e/support/helm/ca.sh
source "$(dirname "$0")/../support/helm/ca.sh"
# shellcheck source=tests/e2e/support/formats/lib.sh
source "$(dirname "$0")/../support/formats/lib.sh"

use_release 11991bd8 || exit 0

new_namespace format-chart
install_release --set server.replicas=1,global.tls.enabled=true
stored_ca >"$scratch/old.crt"
processes=$(server_processes)

KUBECTL_CONSUL=$released kc rotate ca --pause --yes
expect 'the release pauses the rotation' 0 '^paused'
stored_ca >"$scratch/both.crt"
kc_until 0 health
expect 'health names the command that continues' 0 CON531 'next +kubectl consul rotate ca'
kc rotate certs
expect 'rotate certs does not skip the pause' 4 'kubectl consul rotate ca'

kc rotate ca --yes
expect 'the rotation is finished' 0
check 'the server has the CA that the release created' openssl verify -CAfile "$scratch/both.crt" <(stored_certificate)
check 'the old CA does not verify its certificate' fails_with 'local issuer' openssl verify -CAfile "$scratch/old.crt" <(stored_certificate)
check 'the server presents that certificate' all_present_the_stored_certificate
check 'the server has not restarted' is_still "$processes" server_processes
