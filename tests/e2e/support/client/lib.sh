# shellcheck shell=bash disable=SC2154
# What the tests of `client` share, after lib.sh: an application, CoreDNS and Prometheus, as pods in the namespace $users. Each
# gets what the plugin has printed as it stands. The programs come from this machine, which only the lab's nodes see.

the_rest_is_long 'an application, CoreDNS and Prometheus'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo '# skipped: CoreDNS and Prometheus run only in the lab' && exit 0; }
coredns=$(tests/e2e/support/client/get coredns) || { echo "# skipped: all of it, because $coredns" && exit 0; }
prometheus=$(tests/e2e/support/client/get prometheus) || exit 1

new_namespace users
users=$namespace

theirs() { kubectl -n "$users" "$@"; }
ip_of() { theirs get pod "$1" -o jsonpath='{.status.podIP}'; }
is_ready() { theirs wait --for=condition=Ready "pod/$1" --timeout=5m; }
client() { plugin client "$@" -n "$namespace"; }

start_app() { # FILE: with the part of a pod
	theirs delete pod app --ignore-not-found --now &&
		theirs run app --image "$E2E_IMAGE" --dry-run=client -o yaml --command -- sleep 7200 |
		kubectl patch --local -f - -o yaml -p "spec:"$'\n'"$(sed 's/^/  /' "$1")" | theirs create -f - && is_ready app
}
app() { theirs exec app -- "$@"; }

# start_program NAME PROGRAM ARGUMENTS [SECRET]: the ConfigMap NAME is in /config.
start_program() {
	theirs create -f - <<END && is_ready "$1"
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: $1
    image: $E2E_IMAGE
    command: [/program, $3]
    workingDir: /tmp
    volumeMounts:
    - {name: program, mountPath: /program, readOnly: true}
    - {name: config, mountPath: /config}
    ${4:+"- {name: secret, mountPath: /etc/prometheus/secrets/$4}"}
  volumes:
  - {name: program, hostPath: {path: "$2", type: File}}
  - {name: config, configMap: {name: $1}}
  ${4:+"- {name: secret, secret: {secretName: $4}}"}
END
}

start_coredns() { # FILE
	theirs create configmap coredns --from-file=Corefile="$1" && start_program coredns "$coredns" '-conf, /config/Corefile'
}
resolves() { app nslookup -type=a "$1.service.consul" "$(ip_of coredns)" | grep -x "Address: $2"; } # SERVICE ADDRESS

start_prometheus() { # SCRAPE-CONFIG RULES
	{ echo 'global: {evaluation_interval: 5s}' && echo 'rule_files: [rules.yml]' && cat "$1"; } >"$scratch/prometheus.yml"
	kube create role prometheus --verb=list,watch --resource=pods &&
		kube create rolebinding prometheus --role=prometheus --serviceaccount="$users:default" &&
		theirs create configmap prometheus --from-file="$scratch/prometheus.yml" --from-file=rules.yml="$2" &&
		start_program prometheus "$prometheus" '--config.file=/config/prometheus.yml, --storage.tsdb.path=/tmp/data' \
			"$(sed -n 's|^# /etc/prometheus/secrets/||p' "$1")"
}

# answers QUERY FILTER WANTED: what jq's filter takes of each result, sorted, on one line.
answers() {
	local got
	got=$(curl -sSf --noproxy '*' -m 20 "http://$(ip_of prometheus):9090/api/v1/query" --data-urlencode "query=$1" |
		jq -er "[.data.result[] | $2] | sort | join(\" \")") && echo "$got" && [ "$got" = "$3" ]
}
has_value() { answers "$1" '.value[1]' "$2"; } # QUERY VALUE
