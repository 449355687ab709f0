# shellcheck shell=bash
# Follows the plugin's advice: takes a command from a finding, an explain page or a hint, and runs it as a user would.
# Each test consists of parts that have their own namespace. Its arguments select parts. ADVICE_SECONDS sets
# how long a state is awaited. See also tests/e2e/advice.txt.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/states/lib.sh
source "$(dirname "$0")/../support/states/lib.sh"
the_rest_is_long 'following advice'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: these faults need the lab's images and nodes" && exit 0; }

mkdir "$scratch/bin" && ln -s "$(realpath "$KUBECTL_CONSUL")" "$scratch/bin/kubectl-consul"
PATH=$scratch/bin:$PATH
advice='' out='' err=''

# Parts that are joined with + share a cluster. Each part must leave a healthy cluster, which the next part's deploy or apply
# keeps running.
run_parts() { # FUNCTION[+FUNCTION]…
	local parts part
	for parts; do
		part=${parts%%+*}
		new_namespace "advice-${part//_/-}"
		for part in ${parts//+/ }; do "$part"; done
		drop_namespace
		rm -f "$scratch"/*.snap # several pages suggest the same file name
	done
}

ours() { plugin "$1" -n "$namespace" "${@:2}" </dev/null; } # COMMAND ARGUMENT…
succeeds() { ours "$@" && [ "$code" = 0 ] || { show_last && false; }; } # COMMAND ARGUMENT…
eventually() { until_lasting "${ADVICE_SECONDS:-420}" "$@" || "$@"; } # COMMAND…
catch() { until_true "${ADVICE_SECONDS:-420}" "$@" || "$@"; } # COMMAND…: for a state that passes within seconds

# Prepares a fault. The checks after a failed preparation would be meaningless, so the test ends.
given() { # COMMAND…
	"$@" >"$scratch/given" 2>&1 && return
	not_ok "preparation: $*"
	tail -n 30 "$scratch/given" | sed 's/^/#   /'
	exit 1
}

# Runs $advice on a terminal, and confirms its questions. Exit code 3 means that the change was made, but the cluster is not
# healthy yet.
follow() {
	echo "following: $advice"
	[ -n "$advice" ] || return
	python3 tests/e2e/support/answer.py /dev/null env -C "$scratch" bash -eo pipefail -c "$advice" || [ $? = 3 ]
}

# Prints the object that $advice would change, if the API server accepts the command.
advice_target() { bash -c "$advice --dry-run=server -o name" | grep .; }

fill_in() { # PLACEHOLDER=VALUE…
	local pair
	for pair; do advice=$(sed "s|\b${pair%%=*}\b|${pair#*=}|g" <<<"$advice"); done
}

# -------------------------------------------------------------------------------------------------- findings

list_findings() { # [OPTION…]
	ours health -o json "$@"
	echo "$err"
	jq -r '.findings[] | "\(.code) \(.message) -> \(.command)"' <<<"$out"
}

# Sets $advice to the finding's command.
reports() { # CODE PATTERN [OPTION…]
	list_findings "${@:3}" && advice=$(jq -ren --arg code "$1" --arg pattern "$2" \
		'first(input.findings[] | select(.code == $code) | .command // "" | select(test($pattern)))' <<<"$out")
}

lacks_finding() { jq -en --arg code "$1" 'all(input.findings[]; .code != $code)' <<<"$out"; } # CODE: in the last output

is_healthy_without() { list_findings "${@:2}" && [ "$code" = 0 ] && lacks_finding "$1"; } # CODE [OPTION…]

# The plugin's own commands wait until the servers agree. Other advice can leave a stale leave message, which is another fault.
finding_has_ended() { # CODE [OPTION…]
	list_findings "${@:2}" && lacks_finding "$1" || return
	[ "$code" = 0 ] || { [[ $advice != *'kubectl consul '* ]] && advised_rejoin; }
}

# Follows $advice, which alone must end the finding.
advice_cures() { # CODE [OPTION…]
	follow && eventually finding_has_ended "$@" || return
	[ "$code" = 0 ] || { rejoin_if_advised && eventually is_healthy_without "$@"; }
}

finding_cures() { eventually reports "$@" && advice_cures "$1" "${@:3}"; } # CODE PATTERN [OPTION…]

# ----------------------------------------------------------------------------------------------------- pages

# Sets $advice to the page's commands that match: lines of code, or else commands within a sentence.
page_advises() { # CODE PATTERN [PLACEHOLDER=VALUE…]
	local page
	page=$("$KUBECTL_CONSUL" explain "$1" | sed -z 's/\\\n *//g') || return
	advice=$(grep -E '^ +(kubectl|helm|consul) ' <<<"$page" | grep -E -- "$2") ||
		advice=$(tr '\n' ' ' <<<"$page" | grep -o '`[^`]*`' | tr -d '`' | grep -E -- "$2" | sed -n "1{/^kubectl/s/$/ -n NAMESPACE/;p}") || return
	advice=$(sed 's/^ *consul /kubectl consul exec -n NAMESPACE --pod POD -- /' <<<"$advice")
	fill_in "${@:3}" "NAMESPACE=$namespace" NAME=consul CONTAINER=consul POD=consul-0
}

follow_page() { page_advises "$@" && follow; } # CODE PATTERN [PLACEHOLDER=VALUE…]

page_cures() { # CODE PATTERN [PLACEHOLDER=VALUE…]
	eventually reports "$1" '' && page_advises "$@" && advice_cures "$1"
}

# ----------------------------------------------------------------------------------------------------- hints

# Sets $advice to the first command in the last output that starts with "kubectl START". Punctuation ends the command.
has_hint() { # START
	show_last
	advice=$(grep -oE -- "kubectl $1.*" <<<"$out"$'\n'"$err" | sed -En '1{s/(`|; |, ).*//;p}')
}

hints() { ours "${@:2}" && has_hint "$1"; } # START COMMAND ARGUMENT…
follow_hint() { eventually hints "$@" && follow; } # START COMMAND ARGUMENT…

# The command fails with a hint, and succeeds after the hint was followed.
hint_unblocks() { # START COMMAND ARGUMENT…
	eventually hints "$@" && show_last && [ "$code" != 0 ] && follow && eventually succeeds "${@:2}"
}

# ---------------------------------------------------------------------------------------------------- faults

# For servers whose readiness is not under test. An exec probe starts several programs every three seconds.
http_probe='container.readinessProbe = {periodSeconds: 3, timeoutSeconds: 5, httpGet: {path: "/v1/status/leader", port: 8500}}'
apply_one() { apply_single "$http_probe${1:+ | $1}" "${@:2}"; } # FILTER [FLAG…]

image_of() { echo "${E2E_IMAGE%:*}:$1"; } # VERSION
runs() { [ "$(consul_in consul-0 members | awk '$3 == "alive" { print $5 }' | sort -u | xargs)" = "$*" ]; } # VERSION…

write_key() { eventually succeeds exec kv put kept yes; }
has_key() { eventually succeeds exec kv get kept; }
has_no() { prints_nothing kube get "$@" --ignore-not-found -o name; } # OBJECT…
patch_set() { kube patch statefulset consul -p "$1"; } # PATCH

damage() { # POD FILE
	in_pod "$1" sh -c "cd /consul/data/raft && yes damaged | head -c 65536 >new && mv new $2" && interrupt "$1"
}

hold_connections() {
	in_pod consul-0 sh -c 'for i in $(seq 25); do wget -qO- "http://127.0.0.1:8500/v1/kv/none?index=999999&wait=10m" >/dev/null 2>&1 & done'
}

# Another process in the container stands for Consul's data.
use_memory() { in_pod "$1" sh -c '{ dd if=/dev/zero bs=145M count=1 | sleep 3600; } >/dev/null 2>&1 &'; } # POD

# Changing a pod makes the kubelet refresh its Secrets and ConfigMaps.
pod_has_file() { # POD PATH TEXT
	kube annotate pod "$1" --overwrite "test/refreshed=$EPOCHSECONDS" && [ "$(in_pod "$1" cat "$2")" = "$3" ]
}

new_ca() { # NAME END: writes $scratch/NAME.crt, valid since 2020. An existing NAME.key is kept.
	sign "$1" "$2" "/CN=$1" basicConstraints=critical,CA:true -selfsign -keyfile "$1.key"
}

sign() ( # NAME END SUBJECT EXTENSION OPTION…
	cd "$scratch" && : >index || exit
	printf '%s\n' '[ca]' default_ca=own '[own]' database=index new_certs_dir=. rand_serial=yes default_md=sha256 policy=any \
		x509_extensions=more '[any]' commonName=supplied '[more]' "$4" >sign.cnf
	[ -e "$1.key" ] || openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1.key"
	openssl req -new -key "$1.key" -subj "$3" -out "$1.csr" &&
		openssl ca -batch -notext -config sign.cnf -in "$1.csr" -out "$1.crt" "${@:5}" \
			-startdate 200101000000Z -enddate "$(date -u -d "$2" +%y%m%d%H%M%SZ)"
)

is_member() { [[ " $(members_that_are "$2") " == *" $1 "* ]]; } # NODE STATUS

# The agent in this pod joins, and then fails without leaving.
fail_agent() { # POD
	eventually is_member "$1" alive || return
	crash "$1"
	kube delete pod "$1" --now && eventually is_member "$1" failed
}

# One agent is enough. The node is not in the last applied configuration, so it stays when advice applies the manifest again.
apply_agent() {
	succeeds client agent --keep-registrations=false && kubectl create --dry-run=client -o json -f - <<<"$out" |
		jq --arg node "$(node_of consul-0)" 'select(.kind == "DaemonSet").spec.template.spec.nodeName = $node' | kube apply -f - &&
		kube apply set-last-applied -f - <<<"$out" && kube rollout status daemonset/consul-agent --timeout 8m
}

revoke_agent_token() {
	consul_in consul-0 acl token delete -id \
		"$(consul_in consul-0 acl token list -format json | jq -r '.[] | select(.Policies[0].Name == "kubectl-consul-client").AccessorID')"
}

revoke() { # SECRET KEY
	local accessor
	accessor=$(token=$(secret_of "$1" "$2" | grep -oE -m 1 '[0-9a-f-]{36}' | head -n 1) consul_in consul-0 acl token read -self -format json) &&
		succeeds exec -- acl token delete -id "$(jq -r .AccessorID <<<"$accessor")"
}

issue() { # CA END
	sign tls "$2" /CN=server.dc1.consul subjectAltName=DNS:server.dc1.consul,DNS:localhost -cert "$1.crt" -keyfile "$1.key" &&
		kube create secret generic tls --from-file "ca.crt=$scratch/$1.crt,$scratch/tls.crt,$scratch/tls.key" --dry-run=client -o json |
		kube apply -f -
}

# ------------------------------------------------------------------------------------------ runs that stop

admits_probe() { kube create quota probe --dry-run=server; }

# Rejects these requests in $namespace until `allow`. A rejected ResourceQuota shows that the policy is in effect.
deny() { # OPERATION RESOURCE CONDITION
	add_policy Validating <<<"  validations: [{expression: 'true'}]" &&
		kubectl patch validatingadmissionpolicy "$namespace" --type merge -p "spec:
  validations: [{reason: Forbidden, expression: 'request.resource.resource != \"resourcequotas\" && !($3)'}]
  matchConstraints:
    resourceRules:
    - {apiGroups: ['*'], apiVersions: [v1], operations: [$1], resources: [$2]}
    - {apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [resourcequotas]}" &&
		eventually fails_with denied admits_probe
}

# The annotation makes a StatefulSet retry a rejected pod at once.
allow() {
	kubectl delete validatingadmissionpolicy,validatingadmissionpolicybinding "$namespace" && eventually admits_probe &&
		kube annotate statefulsets --all --overwrite "test/allowed=$EPOCHSECONDS"
}

# Stops the plugin as soon as the shell code CONDITION succeeds. Its output is in $scratch/out, and afterward in $out.
stop_when() { # CONDITION COMMAND ARGUMENT…
	local pid status=0
	: >"$scratch/out"
	"$KUBECTL_CONSUL" "$2" -n "$namespace" "${@:3}" >"$scratch/out" 2>&1 &
	pid=$!
	catch eval "! kill -0 $pid || { $1; }" || status=1
	kill "$pid" || status=1
	wait "$pid"
	out=$(<"$scratch/out") err=''
	show_last
	return "$status"
}

# Like has_hint, but ignores the output before TEXT, and joins continued lines.
has_hint_after() { # TEXT START
	local all
	all=$(sed -zE 's/ \\\n +/ /g' <<<"$out"$'\n'"$err")
	[[ $all == *"$1"* ]] || { show_last && return 1; }
	out=${all#*"$1"} err='' has_hint "$2"
}
