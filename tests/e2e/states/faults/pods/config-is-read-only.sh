# shellcheck shell=bash
# https://github.com/hashicorp/docker-consul/issues/85
# The servers' configuration is a ConfigMap at /consul/config, whose owner the image's entry point fails to change. An
# unrelated change of the template follows, which must not be blamed.
# shellcheck disable=SC2154,SC2034

cause=CON107
says=(2 'chown: /consul/config: Read-only' 'entry point .* configmap/settings is mounted' 'the fault is older'
	'next kubectl set env statefulset/consul .*CONSUL_DISABLE_PERM_MGMT=true')

apply_with_config() { # [FLAG…]
	apply_foreign 'pod.securityContext = {fsGroup: 1000} | container.env |= .[:1] |
		pod.volumes = [{name: "settings", configMap: {name: "settings"}}] |
		container.volumeMounts += [{name: "settings", mountPath: "/consul/config"}]' "$@"
}

# Timestamps have whole seconds, so the change must come at least a second after the event.
has_backed_off_earlier() {
	kube get events --field-selector reason=BackOff -o json | jq -e 'any(.items[]; now - (.metadata.creationTimestamp | fromdate) > 2)'
}

make_state() {
	kube create configmap settings --from-literal 'server.json={}' && apply_with_config &&
		until_true 300 has_backed_off_earlier && apply_with_config -log-level=debug && replace_pods
}

cure() { follow_advice; }
