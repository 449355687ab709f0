#!/usr/bin/env bash
# What applications see of planned changes, with TLS and ACLs. "near" uses a client agent, and "direct" the servers, each of
# which has a service of one more application. Both also read the catalog ten times a second, and the test prints a line of
# figures for each change. applications_kept.sh and patroni.sh have the checks that need no measurement.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/applications/lib.sh
source "$(dirname "$0")/../support/applications/lib.sh"
the_rest_is_long 'applications during changes'
[ -n "${E2E_TIMED:-}" ] || { echo '# only make bench-outages measures applications during changes' && exit 0; }

register() { consul_in "consul-$1" services register -name "shop$1" -address 192.0.2.1 -port 80; }
is_listed() { consul_in consul-0 catalog services | grep -x "$1"; } # SERVICE
lines() { app_log "$1" | wc -l; }
has_lines() { [ "$(lines "$1")" -ge "$2" ]; }

# seen APP FIRST_LINE SERVICE…: reads, those that failed, those that lacked one of the services, and lost locks.
seen() {
	app_log "$1" | tail -n "+$2" | awk -v wanted="${*:3}" '
		/^lock lost/ { locks++ }
		/^read/ { reads++; if (!/"consul"/) { failed++; next }
			for (i = split(wanted, names); i; i--) if (!index($0, "\"" names[i] "\"")) { lacking++; break } }
		END { print reads + 0, failed + 0, lacking + 0, locks + 0 }'
}

change() { # LABEL ARGUMENT…
	local near direct
	near=$(($(lines near) + 1)) direct=$(($(lines direct) + 1))
	plugin "${@:2}" "${target[@]}" --timeout 15m
	expect "$1" 0
	until_true 300 has_lines near "$(($(lines near) + 100))"
	near=$(seen near "$near" near) direct=$(seen direct "$direct" "${shops[@]}")
	echo "#   $1: reads, failed, lacking a service, locks lost: through an agent $near; directly $direct"
	check_time "$1: through an agent nothing is noticed" test "${near#* }" = '0 0 0'
	check "$1: the application at the agent works" until_true 300 app_works near
	check "$1: and that at the servers" until_true 300 app_works direct
}

set_up() {
	deploy_ours --acls && read_token && app_start direct reads && agents_start && app_start near reads &&
		register 0 && register 1 && register 2 && until_true 300 app_works near && until_true 300 app_works direct
}

new_namespace applications
users=$namespace target=(-n "$namespace") shops=(shop0 shop1 shop2)
check 'servers, agents and applications' set_up
[ "$failures" -eq 0 ] || exit 1

change restart restart --yes
expect 'its plan names services and sessions' 0 'consul-1 has the services? .*shop1: missing' 'has 1 session \("direct"\): lost' 'client agent'
change 'scale 5' scale 5 --yes
register 4 >/dev/null && until_true 300 is_listed shop4 && shops+=(shop4)
change 'scale 3' scale 3 --yes
expect 'its plan names the loss' 0 'consul-4 has the service shop4; these registrations will be lost'
unset 'shops[3]'
change replace replace consul-1 --yes
check 'the service of that server is back' until_true 300 is_listed shop1

change upgrade upgrade "${E2E_IMAGE#docker.io/}"
change 'rotate certs' rotate certs
