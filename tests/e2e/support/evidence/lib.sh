# shellcheck shell=bash
# Applications, and stand-ins for the parts of HashiCorp's chart. A stand-in has their labels and variables, and really logs
# in, but runs only the Consul CLI.
# shellcheck disable=SC2154,SC2016

cli() { consul_in consul-0 "$@"; }
diagnose() { plugin health -n "$namespace" --from "deployment/$1" "${@:2}"; } # NAME [OPTION...]
is_diagnosed() { diagnose "$1" && grep -qE -- "$2" <<<"$out"; }              # NAME PATTERN
advice() { diagnose "$1" -o json && jq -r --arg step "$2" '.steps[] | select(.name == $step) | .next[]' <<<"$out"; } # NAME STEP
expect_soon() { until_true 300 is_diagnosed "$2" "$4"; expect "$1" "${@:3}"; }                                      # TITLE NAME CODE PATTERN...
has_only_new_pods() { lacks Terminating kube get pods; }
settle() { kube rollout status "$1" --timeout=5m && until_true 300 has_only_new_pods; } # WORKLOAD
run_printed() { echo "$1" && [ -n "$1" ] && PATH=$(dirname "$KUBECTL_CONSUL"):$PATH bash -ec "$1"; }

# The script is on standard input. FILTER is a jq filter for the pod template, in which `app` is the container.
start() { # NAME [FILTER]
	kube create deployment "$1" --image "$E2E_IMAGE" --dry-run=client -o json -- sh -c "$(cat)" |
		jq --arg servers "consul.${servers:-$namespace}.svc" 'def app: .spec.containers[0];
			def set($name; $value): app.env += [{$name, $value}];
			def uses($name): app.envFrom = [{secretRef: {name: "consul-app-\($name)"}}];
			def waits_for($file): app.readinessProbe = {exec: {command: ["test", "-s", $file]}, periodSeconds: 3, timeoutSeconds: 30};
			.spec.template |= (.spec.terminationGracePeriodSeconds = 1 | app.name = "app" |
				app.env = [{name: "IP", valueFrom: {fieldRef: {fieldPath: "status.podIP"}}}] | '"${2:-.}"') |
			.metadata.labels += .spec.template.metadata.labels' | kube apply -f -
}

set_up_logins() {
	let_review_tokens && cli acl auth-method create -type kubernetes -name pods -kubernetes-host https://kubernetes.default.svc \
		-kubernetes-ca-cert "$(kube get configmap kube-root-ca.crt -o 'jsonpath={.data.ca\.crt}')" \
		-kubernetes-service-account-jwt "$(kube create token default --duration 3h)" >/dev/null &&
		cli acl binding-rule create -method pods -bind-type service -bind-name '${serviceaccount.name}' -selector 'serviceaccount.name!=default' &&
		kube create serviceaccount component
}

# The pod is ready once it has logged in, and logs out when it stops.
start_with_login() { # NAME META FILTER
	start "$1" 'set("CONSUL_LOGIN_AUTH_METHOD"; "pods") | set("CONSUL_HTTP_ADDR"; "\($servers):8500") | waits_for("/tmp/token") |
		.spec += {serviceAccountName: "component", terminationGracePeriodSeconds: 20} | '"$3" <<-END
		trap 'CONSUL_HTTP_TOKEN_FILE=/tmp/token consul logout; exit' TERM
		until consul login -method pods -bearer-token-file /var/run/secrets/kubernetes.io/serviceaccount/token \
			-token-sink-file /tmp/token -meta "$2"; do sleep 5; done
		sleep 86400 & wait
	END
}

start_injector() {
	start_with_login injector "pod=$namespace/\$HOSTNAME" '.metadata.labels += {chart: "consul-helm", component: "connect-injector", release: "mesh"}'
}
