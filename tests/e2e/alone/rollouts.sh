#!/usr/bin/env bash
# No false alarm during ordinary rollouts of client agents, an injector stand-in and an application.
# ROLLOUTS is their number (20).
# shellcheck source=tests/e2e/lib.sh disable=SC2016
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/evidence/lib.sh
source "$(dirname "$0")/../support/evidence/lib.sh"
the_rest_is_long 'health during rollouts'
needs_quiet_lab
needs_default_timers

workloads=(deployment/injector deployment/shop daemonset/consul-agent)
checks=0

start_all() {
	set_up_logins && start_injector && "$KUBECTL_CONSUL" client app shop -n "$namespace" --key-prefix shop/ &&
		start shop 'uses("shop") | waits_for("/tmp/ready") | .spec.terminationGracePeriodSeconds = 20' <<-'END' &&
			trap 'consul services deregister -id "$HOSTNAME"; exit' TERM
			consul services register -name shop -id "$HOSTNAME" -address "$IP" && echo yes >/tmp/ready
			while :; do consul kv put shop/alive yes; sleep 10 & wait; done
		END
		"$KUBECTL_CONSUL" client agent -n "$namespace" | kubectl apply -f - || return
	for each in "${workloads[@]}"; do settle "$each" || return; done
}

# Prints the server's log line for each agent that was a failed member at any moment since TIME.
failures_since() { # TIME
	kube logs consul-0 | awk -v since="$1" '
		/EventMemberFailed/ { failed[$(NF - 1)] = $0 }
		/EventMember(Join|Leave)/ && $1 < since { delete failed[$(NF - 1)] }
		END { for (name in failed) print failed[name] }'
}

# On a busy machine, gossip occasionally marks a replaced agent as failed, and its successor cannot join for about a minute.
# CON322 and CON606 are then correct.
server_confirms_alarm() { # TIME
	local faults
	faults=$(grep -oE '(fault|reports) CON[0-9]+' <<<"$out") && ! grep -qvE 'CON(322|606)' <<<"$faults" &&
		failures_since "$1" | grep . >>"$scratch/confirmed"
}

record_alarm() { server_confirms_alarm "$1" || show_last >>"$scratch/alarms"; } # TIME

# Checks the cluster once, and succeeds if the rollout was over before that.
check_during() { # WORKLOAD
	local is_over='' began
	began=$(date -u +%FT%T)
	[ ! -e "$scratch/settled" ] || is_over=1
	checks=$((checks + 1))
	plugin health -n "$namespace" --deep --fail-on=clients
	[ "$code" = 0 ] || record_alarm "$began"
	plugin health -n "$namespace" --from "$1"
	[[ $out =~ ^(OK|UNKNOWN) ]] || record_alarm "$began"
	[ -n "$is_over" ]
}

# UNKNOWN is acceptable only while pods are replaced.
is_reported_ok() { diagnose shop && show_last && [[ $code = 0 && $out = OK* ]]; }

roll_out() { # WORKLOAD
	rm -f "$scratch/settled"
	kube rollout restart "$1" || return
	settle "$1" && touch "$scratch/settled" &
	until_true 600 check_during "$1" && wait $!
}

new_namespace rollouts
must_deploy --replicas 1 --acls --no-tls --mesh
read_token
check 'the clients start' start_all
touch "$scratch/alarms" "$scratch/confirmed"
for ((round = 0; round < ${ROLLOUTS:-20}; round++)); do
	check "rollout $((round + 1)): ${workloads[round % 3]}" roll_out "${workloads[round % 3]}"
	check "rollout $((round + 1)): the application is OK after it" eval 'until_true 300 is_reported_ok || is_reported_ok'
done
echo "#   $checks runs each of health --deep and health --from"
sort -u "$scratch/confirmed" | sed 's/^/#   the server confirms an alarm: /'
check 'no false alarm' diff /dev/null "$scratch/alarms"
