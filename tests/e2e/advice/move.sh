#!/usr/bin/env bash
# Runs the commands of `explain move` while applications use the old servers. Only the page's variables are set here.
# `health -A` is left out, because it would query the clusters of other tests. The arguments select the layouts.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

export NS OLD=consul NEW=consul-cluster IMAGE=$E2E_IMAGE DC PODS SERVICES=consul
declare -A blocks=() # The blocks that have run.

# Prints the code block with this number in the section whose heading starts with this text.
block() { # HEADING NUMBER
	awk -v heading="$1" -v wanted="$2" '
		sub(/^#+ /, "") { inside = index($0, heading) == 1; count = 0 }
		/^    / && !in_block { count++ }
		{ in_block = sub(/^    /, "") }
		inside && in_block && count == wanted' src/manual/move.md | grep .
}

# Runs a block, and keeps its standard output in $out.
run_block() { # HEADING NUMBER
	local commands status=0
	commands=$(block "$@") || return
	blocks[$*]=1
	out=$(cd "$scratch" && bash -eo pipefail -c "$commands" </dev/null) || status=$?
	echo "$commands"$'\n'"$out"
	return "$status"
}

block_prints() { run_block "$1" "$2" && grep -qE -- "$3" <<<"$out"; } # HEADING NUMBER PATTERN
has_no_connection() { run_block 4. 3 && [ -z "$out" ]; }
has_checksums() { run_block 5. 2 && [ "$(uniq <<<"$out" | wc -l)" = "$1" ]; } # NUMBER: of different checksums
copy_data() { run_block "$1" 1 && has_checksums 1; }                          # HEADING

# ------------------------------------------------------------------------------------------------ applications

# Both clients use plain HTTP at the old Service, and log each acknowledged write.
# shellcheck disable=SC2016 # the pods' shell expands the variables
client_functions='
	send() { printf "%s /v1/%s HTTP/1.0\r\nContent-Length: %s\r\n\r\n%s" "$1" "$2" "${#3}" "$3" | nc -w 5 consul 8500 2>&1; }
	write() { n=$((n + 1)); case $(send PUT "kv/writes/$HOSTNAME-$n" x) in *true*) echo "wrote $HOSTNAME-$n $(date +%s)" ;; esac; }
	trap exit TERM'

# web registers once, sends heartbeats, never releases its lock, and keeps a connection open.
# shellcheck disable=SC2016
web_script='
	until send PUT agent/service/register "{\"Name\": \"web\", \"Address\": \"$(hostname -i)\", \"Check\": {\"TTL\": \"60s\"}}" | grep -q " 200 "; do sleep 1; done
	sleep 86400 | nc consul 8500 &
	while sleep 1; do
		write
		case $(send PUT agent/check/pass/service:web) in *" 200 "*) echo heartbeat ;; *" 404 "*) echo "unknown check" ;; esac
		[ -n "$session" ] || session=$(send PUT session/create | sed -n "s/.*\"ID\": *\"\([^\"]*\)\".*/\1/p")
		[ -n "$locked" ] || case $(send PUT "kv/lock?acquire=$session" "$HOSTNAME") in *true*) locked=1 && echo locked ;; esac
	done'

# pipeline is never stopped. It writes, and notices an empty cluster.
# shellcheck disable=SC2016
pipeline_script='while sleep 0.5; do write; case $(send GET kv/kept) in *" 404 "*) echo empty ;; esac; done'

run_client() { # NAME SCRIPT
	kube create deployment "$1" --image "$E2E_IMAGE" --dry-run=client -o json -- sh -c "$client_functions$2" |
		jq '.spec.template.spec.terminationGracePeriodSeconds = 10' | kube create -f - && kube rollout status "deployment/$1" --timeout 6m
}

has_logged() { kube logs "deployment/$1" | grep -c "$2"; } # NAME PATTERN
web_has_gone() { run_block 3. 2 && ! grep -q '^web-' <<<"$out"; }

start_clients() {
	given write_key
	given run_client web $'\n'"$web_script"
	given run_client pipeline $'\n'"$pipeline_script"
	given eventually eval 'has_logged web locked && has_logged web heartbeat && has_logged pipeline wrote'
	kube logs -f deployment/web >"$scratch/old-web" 2>&1 &
	at_exit "kill $!"
}

new_exec() { "$KUBECTL_CONSUL" exec -n "$namespace" --name "${on:-$NEW}" -- "$@"; }

# Compares the acknowledged writes with the keys of the cluster that the applications use now.
has_all_writes() {
	{ cat "$scratch/old-web" && kube logs deployment/web && kube logs deployment/pipeline; } >"$scratch/logs" || return
	awk '$1 == "wrote" { print "writes/" $2 }' "$scratch/logs" | sort >"$scratch/acknowledged"
	new_exec kv get -keys writes/ | sort >"$scratch/stored" || return
	comm -23 "$scratch/acknowledged" "$scratch/stored" >"$scratch/lost"
	cat "$scratch/lost"
	[ -s "$scratch/acknowledged" ] && [ ! -s "$scratch/lost" ]
}

longest_gap() { # CLIENT
	awk -v name="$1-" '$1 == "wrote" && index($2, name) == 1 { if (last && $3 - last > gap) gap = $3 - last; last = $3 } END { print gap + 0 }' "$scratch/logs"
}

has_one_passing_instance() {
	kube exec deployment/web -- wget -qO- http://consul:8500/v1/health/service/web |
		jq -e 'length == 1 and all(.[0].Checks[]; .Status == "passing")'
}

# ------------------------------------------------------------------------------------------------------ the page

find_values() { # LAYOUT
	NS=$namespace blocks=()
	PODS=$(kube get pods -l 'app notin (web, pipeline)' -o 'jsonpath={.items[*].metadata.name}')
	check "$1: the page finds the datacenter and the image" eval 'block_prints 1. 3 " $DC " && grep -F "$IMAGE" <<<"$out"'
	check "$1: the page finds the Service" block_prints 1. 4 "^consul +.*${PODS%% *}"
}

prepare() { # LAYOUT
	check "$1: the new servers and agents start" eval 'run_block 2. 2 && run_block 2. 4'
	check "$1: commands mention the other cluster" \
		eval 'succeeds health --name "$OLD" && tr -s "\n " " " <<<"$err" | grep "also has Consul servers in $NEW" | grep -v "use --name"'
	check "$1: the connection check finds a running application" block_prints 4. 3 ESTABLISHED
	check "$1: the page finds the application" block_prints 3. 1 '^web$'
}

stop_and_disconnect() {
	given eventually web_has_gone
	given run_block 4. 1
}

switch_over() { # LAYOUT
	check "$1: no connection is left" eventually has_no_connection
	check "$1: the data is copied" eventually copy_data 5.
	on=$OLD given new_exec kv put late "$1"
	check "$1: the page notices a write after the snapshot" has_checksums 2
	check "$1: a second copy includes that write" eval 'copy_data 5. && new_exec kv get late'
	check "$1: the Service selects the agents" run_block 6. 3
	# The last command judges the application, which may not have registered yet.
	run_block 7. 1 >"$scratch/started" 2>&1
	check "$1: the application gets its lock again" eventually has_logged web locked
	check "$1: the application has one instance, whose TTL check passes" eventually has_one_passing_instance
	check "$1: every heartbeat reaches the right agent" lacks 'unknown check' kube logs deployment/web
	check "$1: health --from finds no fault" eventually succeeds health --name "$NEW" --from "$NS/deployment/web"
	check "$1: no acknowledged write is lost" has_all_writes
	check "$1: no client sees an empty cluster" lacks '^empty' cat "$scratch/logs"
	echo "#   $1: ${#blocks[@]} blocks of commands; $(wc -l <"$scratch/lost") of $(wc -l <"$scratch/acknowledged") acknowledged writes lost;" \
		"no write for $(longest_gap pipeline) s by the client that kept running, and for $(longest_gap web) s by the application"
}

# ------------------------------------------------------------------------------------------------------- layouts

# The Service's selector also matches the new servers, and its target port has a name that the agents do not have.
deployment() {
	DC=east
	given kube create -f - <<END
apiVersion: v1
kind: Service
metadata: {name: consul}
spec: {selector: {app.kubernetes.io/name: consul}, ports: [{port: 8500, targetPort: api}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: consul}
spec:
  selector: {matchLabels: {app.kubernetes.io/name: consul}}
  template:
    metadata: {labels: {app.kubernetes.io/name: consul}}
    spec:
      volumes: [{name: data, emptyDir: {}}]
      containers:
      - name: consul
        image: $E2E_IMAGE
        args: [agent, -server, -bootstrap-expect=1, -client=0.0.0.0, -datacenter=$DC, -hcl=disable_update_check=true]
        ports: [{name: api, containerPort: 8500}]
        volumeMounts: [{name: data, mountPath: /consul/data}]
END
	start_clients
	find_values Deployment
	ours health -o json
	advice=$(jq -r '.findings[] | select(.code == "CON551") | .permanentCommand' <<<"$out")
	check "CON551: health prints the page's first command" \
		test "$advice" = "$(block 2. 2 | sed -n '1s/^/echo /;1,2p' | bash)"
	given run_block 2. 1
	prepare Deployment
	check 'Deployment: the agents can tolerate taints' run_block 2. 3
	stop_and_disconnect
	check 'Deployment: the page shows the named port' block_prints 6. 1 'consul +8500 +api'
	given run_block 6. 2
	switch_over Deployment

	kube logs -f deployment/web >>"$scratch/old-web" 2>&1 &
	at_exit "kill $!"
	stop_and_disconnect
	check 'Deployment: the way back restores the Service' eval 'eventually copy_data "Go back" && run_block "Go back" 2'
	given kube scale deployment/web --replicas 1
	check 'Deployment: the application works with the old server again' eventually has_logged web heartbeat
	on=$OLD check 'Deployment: the way back loses no write' has_all_writes
}

# The applications use the headless Service through which the servers find each other.
statefulset() {
	DC=dc1
	given eval 'foreign_manifest | kube create -f -'
	given eventually exactly 3
	start_clients
	find_values StatefulSet
	prepare StatefulSet
	stop_and_disconnect
	given run_block 4. 2
	switch_over StatefulSet
	advice=$(block 8. 1) && fill_in deployment=statefulset
	check 'StatefulSet: the application works without the old servers' eval 'follow && eventually has_one_passing_instance'
}

[ $# -gt 0 ] || set -- deployment statefulset
run_parts "$@"
