# shellcheck shell=bash disable=SC2034,SC2154
# Runs a restore, and kills it at an exact step. Source it after lib.sh. The servers must have no TLS.

# See kill_at.py for the format.
before_copy='GET /v1/snapshot'
after_copy='PUT /v1/snapshot'
during_upload='body PUT /v1/snapshot;body PUT /v1/snapshot'
at_confirmation='response PUT /v1/snapshot'
during_remaining_steps='response PUT /v1/snapshot;GET /v1/'

# Logs the requests in $scratch/requests.
restore_until() { # STEP ARGUMENT…
	local binary=$KUBECTL_CONSUL
	KUBECTL_CONSUL=python3 plugin -B tests/e2e/support/kill_at.py "$scratch/requests" "$1" \
		"$binary" snapshot restore -n "$namespace" --yes "${@:2}"
}
is_killed() { restore_until "$@" && show_last && [ "$code" = 137 ]; } # STEP ARGUMENT…
