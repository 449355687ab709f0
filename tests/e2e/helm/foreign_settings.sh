#!/usr/bin/env bash
# Servers that somebody else set up, and whose API is not where Consul has it by default: the program finds and asks them.
# What answers in their place, or runs client agents only, is no server.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'servers with unusual settings'

set_of() { # NAME POD: a StatefulSet of one pod, whose spec is YAML in flow style with IMAGE for Consul's image
	kube apply -f - >/dev/null <<-END
		apiVersion: apps/v1
		kind: StatefulSet
		metadata: {name: $1}
		spec:
		  serviceName: $1
		  selector: {matchLabels: {set: $1}}
		  template:
		    metadata: {labels: {set: $1}}
		    spec: ${2//IMAGE/$E2E_IMAGE}
	END
}

make_certificate() { # Secret tls: an authority, and a certificate by it
	local dir=$scratch/tls
	mkdir "$dir"
	openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj '/CN=authority' -keyout "$dir/ca.key" -out "$dir/ca.crt"
	openssl req -newkey rsa:2048 -nodes -subj '/CN=server.dc1.consul' -keyout "$dir/tls.key" -out "$dir/tls.csr"
	printf 'subjectAltName = DNS:localhost, IP:127.0.0.1\nextendedKeyUsage = serverAuth, clientAuth\n' >"$dir/names"
	openssl x509 -req -in "$dir/tls.csr" -CA "$dir/ca.crt" -CAkey "$dir/ca.key" -CAcreateserial -days 2 \
		-extfile "$dir/names" -out "$dir/tls.crt"
	kube create secret generic tls --from-file="$dir/ca.crt" --from-file="$dir/tls.crt" \
		--from-file="$dir/tls.key"
}

secret=5b7d1c52-0f3e-4a86-9c11-2f6f0f3f7a10
acl="{\"acl\": {\"enabled\": true, \"default_policy\": \"deny\", \"tokens\": {\"master\": \"$secret\"}}}"
files='"ca_file": "/tls/ca.crt", "cert_file": "/tls/tls.crt", "key_file": "/tls/tls.key"'
tls="{$files, \"verify_incoming\": true, \"ports\": {\"http\": -1, \"https\": 18501}}"

new_namespace settings
kube create configmap registry >/dev/null \
	--from-literal=server.hcl=$'server = true\nbootstrap_expect = 1\nports { http = 18500, dns = -1 }'
set_of registry '{containers: [{name: client, image: IMAGE, args: [agent, -node=client, -serf-lan-port=9301,
  -retry-join=127.0.0.1]}, {name: agent, image: IMAGE, args: [agent],
  env: [{name: CONSUL_DISABLE_PERM_MGMT, value: "true"}], volumeMounts: [{name: config, mountPath:
  /consul/config}, {name: data, mountPath: /consul/data}]}], volumes: [{name: config, configMap: {name: registry}},
  {name: data, emptyDir: {}}]}'
first=$namespace

new_namespace settings-more
make_certificate >/dev/null 2>&1
kube create secret generic shop-consul-bootstrap-acl-token --from-literal=token="$secret" >/dev/null
# shellcheck disable=SC2016 # Kubernetes puts the address in
set_of pod-address '{containers: [{name: consul, image: IMAGE, args: [agent, -server, -bootstrap-expect=1,
  -client=$(POD_IP)], env: [{name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}]}]}'
set_of certificate "{containers: [{name: consul, image: IMAGE, args: [agent, -server, -bootstrap-expect=1], env: [{name:
  CONSUL_LOCAL_CONFIG, value: '$tls'}], volumeMounts: [{name: tls, mountPath: /tls}]}], volumes: [{name: tls, secret:
  {secretName: tls}}]}"
set_of token "{containers: [{name: consul, image: IMAGE, args: [agent, -server, -bootstrap-expect=1], env: [{name:
  CONSUL_LOCAL_CONFIG, value: '$acl'}]}]}"
set_of vault '{containers: [{name: consul, image: IMAGE, args: [agent, -retry-join=some-server]}]}'

plugin health -n "$first" --wait --timeout 6m
expect 'a server on another port, with a client agent beside it, is found without a name' 0 'HEALTHY' 'registry-0'
plugin scale 3 -n "$first" --yes --timeout 1m
expect 'a server that began alone is told where that stands' 4 'bootstrap_expect is in server.hcl in configmap/registry'
namespace=$first drop_namespace

plugin health -n "$namespace" --name pod-address --wait --timeout 6m
expect 'an API on the address of the pod only is reached' 0 'HEALTHY'
plugin health -n "$namespace" --name certificate --wait --timeout 6m
expect "the server's own certificate is shown where Consul wants one" 0 'HEALTHY'
plugin health -n "$namespace" --name certificate --via tunnel
expect 'without one the report says what is missing' 2 'CON210' '--via exec'
CONSUL_HTTP_TOKEN=$secret plugin health -n "$namespace" --name token --wait --timeout 6m
expect 'with the token the server answers' 0 'HEALTHY'
plugin health -n "$namespace" --name token
expect 'the Secret of other servers is not used' 3 'leader token-0' 'CON204' 'no token was specified; pass a token'
plugin scale 3 -n "$namespace" --name vault --yes --timeout 1m
expect 'client agents are no servers' 1 'runs Consul client agents, not servers'
