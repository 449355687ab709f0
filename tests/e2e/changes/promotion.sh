#!/usr/bin/env bash
# A run shortens autopilot's stabilization time only for servers that are sound, and always restores it.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
needs_default_timers

the_rest_is_long 'promotions of slow and crashing servers'
megabytes=${E2E_MEGABYTES:-200}

autopilot() { consul_get consul-0 operator/autopilot/configuration | jq -er ".$1"; } # FIELD
has_time() { [ "$(autopilot ServerStabilizationTime)" = "$1" ]; }
data() { tests/e2e/support/forwarded "$namespace" "$2" tests/e2e/support/fill.py "$1" {} "$megabytes"; } # write|check POD

start_plugin() { # ARGUMENT…: in its own process group, so that it does not ignore SIGINT
	set -m
	"$KUBECTL_CONSUL" "$@" -n "$namespace" --yes >"$scratch/out" 2>"$scratch/err" &
	run=$!
	set +m
}

wait_for_plugin() {
	code=0
	wait "$run" || code=$?
	out=$(<"$scratch/out") err=$(<"$scratch/err")
}

# The time can be short for less than a second, so a run is tried again until the signal has arrived within that period.
signal_while_short() { # SIGNAL
	start_plugin restart consul-2
	until has_time 999ms; do
		kill -0 "$run" || return 1
		sleep 0.1
	done
	kill "-$1" "$run"
	wait_for_plugin
}
interrupts() { signal_while_short INT && [ "$code" = 130 ]; }
kills() { signal_while_short KILL && has_time 999ms; }

leaves_autopilot_alone() { # TIME
	local index
	index=$(answer_of autopilot ModifyIndex) && "$KUBECTL_CONSUL" restart consul-2 -n "$namespace" --yes &&
		has_time "$1" && [ "$(answer_of autopilot ModifyIndex)" = "$index" ]
}

# ---------------------------------------------------------------------------------------- the time is restored

new_namespace promotion
must_deploy --set-config 'performance { raft_multiplier = 5 }'
check 'a restart is interrupted while the time is short' until_true 600 interrupts
check 'the interrupted run has restored the time' until_true 60 has_time 10s
healthy_again
check 'a restart is killed while the time is short' until_true 600 kills
healthy_again
plugin_until 0 restart --older-than 1h -n "$namespace" --yes
expect 'the next run has nothing to do' 0 'nothing to do'
check 'that run has restored the time' until_true 60 has_time 10s

must_run consul_in consul-0 operator autopilot set-config -server-stabilization-time=4s
check 'a time from the API is left alone' leaves_autopilot_alone 4s
must_run consul_in consul-0 operator autopilot set-config -server-stabilization-time=10s

# ------------------------------------------------------------------------------------ a server that keeps crashing

# Prints the current time whenever autopilot's settings have the short stabilization time.
watch_time() { while sleep 0.2; do ! has_time 999ms || date -u +%FT%T.%3NZ; done; }
crash_at_each_start() { while sleep 0.2; do crash consul-3; done; }
has_crashed() { [ "$(restarts_of consul-3)" -ge "$1" ]; }

crash_at_each_start &>/dev/null &
crasher=$!
at_exit "kill $crasher"
measure_start
start_plugin scale 5
check 'consul-3 crashes' until_true 300 has_crashed 1
check 'the time is the usual one after that crash' until_true 60 has_time 10s
watch_time >"$scratch/short" 2>/dev/null &
watcher=$!
at_exit "kill $watcher"
wait_for_plugin
kill "$watcher"
# The run times out instead if the server lives long enough to join after each crash.
expect 'scale fails, and names the server' "$((code == 124 ? 124 : 1))" 'error: .*(consul-3 is not healthy|waiting for consul-3)'
check 'the time was never short again' test ! -s "$scratch/short"
measured 'a new server keeps crashing'
plugin_until 0 scale 3 --delete-claims -n "$namespace" --yes
expect 'the way back works, although the highest ordinal is not the broken server' 0
kill "$crasher"
measure_stop

# ---------------------------------------------------------------------------------- a server that must catch up

# Prints the time of the first line of the pod's log that matches. Such times can be compared as text.
logged_at() { kube logs "$1" | awk -v pattern="$2" '$0 ~ pattern && !found++ { print $1 }' | grep .; } # POD PATTERN
is_hastened_after_loading() { # POD
	local loaded promoted short
	loaded=$(logged_at "$1" 'Installed remote snapshot') &&
		promoted=$(logged_at "$(leader)" "Promoting server: id=$(node_id "$1")") || return
	short=$(head -n 1 "$scratch/short")
	echo "$1 had the data at $loaded, and its vote at $promoted; the time became short at: ${short:-never}"
	[[ -z $short || $loaded < $short ]]
}

check "$megabytes MB are written" data write "$(answer_of leader)"
must_run "$KUBECTL_CONSUL" snapshot save -n "$namespace" "$scratch/data.snap"
# After a restore, new servers must load a snapshot, although they seem to lack only a few entries.
must_run "$KUBECTL_CONSUL" snapshot restore -n "$namespace" "$scratch/data.snap" --yes --no-undo
watch_time >"$scratch/short" 2>/dev/null &
watcher=$!
at_exit "kill $watcher"
plugin scale 5 -n "$namespace" --yes
kill "$watcher"
expect_success 'two servers join together' 'consul-3 and consul-4 start together' '5 servers, all voting'
for pod in consul-3 consul-4; do
	check "the time is not short before $pod has the data" is_hastened_after_loading "$pod"
	sed 's/^/#   /' "$scratch/check"
	check "$pod has every key" data check "$pod"
done
check 'the time is the usual one' until_true 60 has_time 10s
drop_namespace

# ------------------------------------------------------------------------------------------ other people's time

new_namespace promotion-chosen
must_deploy --set-config 'autopilot { server_stabilization_time = "10s" }'
check 'a time from the settings is left alone, even the default' leaves_autopilot_alone 10s
drop_namespace

new_namespace promotion-foreign
foreign_manifest "$E2E_IMAGE" | kube apply -f - >/dev/null
healthy_again
check 'the time of servers from another tool is left alone' leaves_autopilot_alone 10s
