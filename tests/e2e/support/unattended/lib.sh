# shellcheck shell=bash disable=SC2154
# What the tests of a locked namespace share, after lib.sh: its rules, a user who has only the printed Role, and the values file.
# shellcheck source=tests/e2e/support/states/lib.sh
source tests/e2e/support/states/lib.sh

[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses" && exit 0; }
file=$scratch/cluster.yaml

# A namespace with restricted Pod Security, a quota that demands limits, and no allowed connection.
new_locked_namespace() { # NAME
	new_namespace "$1"
	kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted
	kube create quota all --hard requests.cpu=2,requests.memory=2Gi,limits.memory=8Gi
	kube create serviceaccount ci
	kube create -f - <<<'{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "closed"},
		"spec": {"podSelector": {}, "policyTypes": ["Ingress", "Egress"]}}'
} >/dev/null

write_file() { # [MORE LINES]
	cat >"$file" <<END
replicas: 3
image: $E2E_IMAGE
acls: true
storageSize: 1Gi
resources: {requests: {cpu: 10m, memory: 128Mi}, limits: {memory: 1Gi}}
snapshotSchedule: {schedule: "0 0 1 1 *", keep: 3, storageSize: 1Gi}
networkPolicy:
  clients:
  - podSelector: {matchLabels: {app: web}}
${1:-}
END
}

ci_user() { echo "system:serviceaccount:$namespace:ci"; }
ci() { plugin "$@" -n "$namespace" --as "$(ci_user)" </dev/null; }

grant_printed_role() {
	ci deploy --values "$file" --preflight
	sed -n "/<<'EOF'/,/^EOF/p" <<<"$out"$'\n'"$err" | sed '1d;$d' | kube apply -f - &&
		until_true 120 kube auth can-i create statefulsets --as "$(ci_user)"
}

end_of() { kube get job "$1" -o json | jq -er '.status.conditions[]?.type | select(. == "Complete" or . == "Failed")'; }
backup_succeeds() { # NAME of the job
	kube create job "$1" --from cronjob/consul-snapshot && until_true 900 end_of "$1"
	kube logs --all-containers --ignore-errors --tail -1 -l "job-name=$1"
	[ "$(end_of "$1")" = Complete ]
}

# Equal as long as no server restarts.
servers_now() { kube get pods consul-{0,1,2} -o 'jsonpath={range .items[*]}{.metadata.uid} {.status.containerStatuses[*].restartCount} {end}'; }
servers_are() { [ -n "$1" ] && [ "$(servers_now)" = "$1" ]; } # FORMER

presented_by() { # POD: the certificate on its HTTPS port
	openssl s_client -connect "$(kube get pod "$1" -o 'jsonpath={.status.podIP}'):8501" </dev/null 2>/dev/null | openssl x509
}
presents() { # POD SECRET
	local presented
	presented=$(presented_by "$1") && [ "$presented" = "$(secret_of "$2" 'tls\.crt' | openssl x509)" ]
}
lasts_days() { secret_of "$1" 'tls\.crt' | openssl x509 -noout -checkend $(($2 * 86400)); } # SECRET DAYS

# Eleven months later: the servers present a certificate of their own CA that has 20 days left.
let_certificate_age() {
	put_certificate "$(reissued_certificate '20 days' server.dc1.consul)" && on_all consul_in reload && on_all presents consul-tls
}

api_of() { # POD PATH
	curl -fsSk --noproxy '*' -H @<(echo "X-Consul-Token: $token") "https://$(kube get pod "$1" -o 'jsonpath={.status.podIP}'):8501/v1/$2"
}
logs_at() { api_of "$1" agent/self | jq -e --arg level "$2" '.DebugConfig.Logging.LogLevel | ascii_downcase == $level'; } # POD LEVEL
