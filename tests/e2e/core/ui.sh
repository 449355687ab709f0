#!/usr/bin/env bash
# The web interface in a real browser, Debian's chromium: the token that `ui` prints logs in, and the server is seen. With ACLs
# and TLS. The browser is installed if it is missing.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'the browser'
needs_browser

new_namespace ui
must_deploy --acls --replicas 1

# On a terminal, as a person has it: only there the token is shown.
mkfifo "$scratch/keys"
script -qefc "'$KUBECTL_CONSUL' ui -n $namespace --no-browser" "$scratch/ui" <"$scratch/keys" >/dev/null 2>&1 &
ui_pid=$!
exec 5>"$scratch/keys"
until_true 60 grep -q 'Press Ctrl-C to stop' "$scratch/ui"
address=$(grep -oE 'http://127\.0\.0\.1:[0-9]+/ui/' "$scratch/ui")
check 'ui prints an address without a certificate that browsers do not know' test -n "$address"
token=$(sed -n 's/^Log in with the token \([0-9a-f-]*\).*/\1/p' "$scratch/ui")
log_in() { python3 tests/e2e/support/browser.py "$address" "${E2E_PICTURE:-$scratch/page.png}" <<<"$token" >"$scratch/page"; }
check 'the token logs in, and the browser has the nodes' log_in
check 'the server is on the page' grep -x consul-0 "$scratch/page"
kill "$ui_pid"
exec 5>&-
