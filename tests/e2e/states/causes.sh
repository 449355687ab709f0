#!/usr/bin/env bash
# Clusters that cannot work as they are set up: health names the cause, and the command that it prints mends it. The
# commands are run as they stand, by the oldest kubectl that they are for.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'clusters that cannot work as they are set up'

mkdir "$scratch/bin"
if oldest=$(tests/tools/kubectls --oldest 2>/dev/null); then ln -s "$oldest" "$scratch/bin/kubectl"; fi
paste() { PATH=$scratch/bin:$PATH sh "$@"; }

servers() { # KEY: each is ready when there is a leader, the next is made when it is ready, and only ready ones have names
	cat <<-END
		apiVersion: v1
		kind: Service
		metadata: {name: registry}
		spec: {clusterIP: None, selector: {app: registry}, ports: [{name: http, port: 8500}]}
		---
		apiVersion: apps/v1
		kind: StatefulSet
		metadata: {name: registry}
		spec:
		  serviceName: registry
		  replicas: 3
		  selector: {matchLabels: {app: registry}}
		  template:
		    metadata: {labels: {app: registry}}
		    spec:
		      containers:
		      - name: consul
		        image: $E2E_IMAGE
		        args:
		        - agent
		        - -server
		        - -bootstrap-expect=3
		        - -client=0.0.0.0
		        - -retry-interval=2s
		        - -encrypt=$1
		        - -retry-join=registry-0.registry
		        - -retry-join=registry-1.registry
		        - -retry-join=registry-2.registry
		        lifecycle: {preStop: {exec: {command: [consul, leave]}}}
		        readinessProbe:
		          exec: {command: [sh, -c, "wget -qO- http://127.0.0.1:8500/v1/status/leader | grep -q :8300"]}
		          periodSeconds: 2
		        volumeMounts: [{name: data, mountPath: /consul/data}]
		  volumeClaimTemplates:
		  - metadata: {name: data}
		    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
	END
}

away() { # it says what Consul 1.15 says to data of a server that was away for too long, until the file is gone
	cat <<-END
		apiVersion: apps/v1
		kind: StatefulSet
		metadata: {name: away}
		spec:
		  serviceName: away
		  selector: {matchLabels: {app: away}}
		  template:
		    metadata: {labels: {app: away}}
		    spec:
		      securityContext: {fsGroup: 1000}
		      initContainers:
		      - name: age
		        image: $E2E_IMAGE
		        command: [touch, /consul/data/server_metadata.json]
		        volumeMounts: [{name: data, mountPath: /consul/data}]
		      containers:
		      - name: consul
		        image: $E2E_IMAGE
		        command:
		        - sh
		        - -c
		        - |
		          [ ! -e /consul/data/server_metadata.json ] || {
		            echo '[ERROR] agent: startup error: error="refusing to rejoin cluster because server has been offline for more than the configured server_rejoin_age_max (168h0m0s)"'
		            exit 1
		          }
		          exec consul agent -server -bootstrap-expect=1 -data-dir=/consul/data
		        volumeMounts: [{name: data, mountPath: /consul/data}]
		  volumeClaimTemplates:
		  - metadata: {name: data}
		    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
	END
}

# The command that health prints for a finding of this name. A server that has just started may only need time: then health
# proposes to look at it.
command_for() { # NAME VERB
	plugin health -n "$namespace" -o "jsonpath={.findings[?(@.name==\"$1\")].command}"
	[[ $out == *"kubectl $2 "* ]]
}

mend() { # WHAT FINDING VERB
	until_true 300 command_for "$2" "$3" || { not_ok "$1: no command" && show_last && return; }
	check "$1" paste -c "$out"
}

has_ended() { [ "$(kubectl -n "$1" get pod away-0 -o jsonpath='{.status.containerStatuses[0].restartCount}')" -ge 1 ]; }

new_namespace away
alone=$namespace
away | kubectl -n "$alone" apply -f - >/dev/null
new_namespace causes
old_key=$(openssl rand -base64 32) new_key=$(openssl rand -base64 32)
servers "$old_key" | kube apply -f - >/dev/null

until_true 300 has_ended "$alone"
plugin recover -n "$alone"
expect 'a server that was away for too long' 4 server_rejoin_age_max 'its data is intact'
sed -n '/^# away-0/,$p' <<<"$out" >"$scratch/block"
check 'the commands of recover run' paste "$scratch/block"
check 'they leave no pod behind' test "$(kubectl -n "$alone" get pods -o name)" = pod/away-0

mend 'the Service gets names for pods that are not ready' service-hides-unready patch
mend 'all pods are made at once' pods-waiting replace
plugin health -n "$namespace" --wait --timeout 6m
expect 'servers that could not start find each other' 0 HEALTHY
plugin_until 0 health -n "$namespace" -o wide
expect 'a hook that leaves is seen' 0 'a preStop hook runs .consul leave. on registry-0, registry-1 and'

for change in "-install=$new_key" "-use=$new_key" "-remove=$old_key"; do
	in_pod registry-0 consul keyring "$change" >/dev/null
done
kube delete pvc data-registry-2 --wait=false >/dev/null
delete_pods registry-2
mend 'a server with a former gossip key gets the one in use' gossip-key exec
plugin health -n "$namespace" --wait --timeout 6m
expect 'it has joined' 0 HEALTHY

plugin health -n "$alone" --wait --timeout 6m
expect 'the server that was away starts again' 0 HEALTHY
