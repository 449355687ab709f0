# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/8174
# Adapted. The servers demand TLS for RPC, and a client agent does not use it. The client is alive in gossip, but all its
# requests fail. In the report it lacks only verify_outgoing; here all settings of TLS.
# shellcheck disable=SC2154,SC2034

cause=CON526
says=(0 'CON526' 'sent from deployment/client' 'so CON606' 'next kubectl consul logs --errors')
also='CON605 CON606' # until the servers have logged enough errors

apply_client() { # [HCL]
	kube apply -f - <<END
apiVersion: apps/v1
kind: Deployment
metadata: {name: client}
spec:
  selector: {matchLabels: {app: client}}
  template:
    metadata: {labels: {app: client}}
    spec:
      terminationGracePeriodSeconds: 5 # time to leave gossip
      volumes: [{name: gossip, secret: {secretName: consul-gossip}}, {name: tls, secret: {secretName: consul-tls}}]
      containers:
      - name: app
        image: $E2E_IMAGE
        command: [sh, -c, 'while sleep 4; do wget -qO /dev/null http://127.0.0.1:8500/v1/catalog/services && echo refreshed; done']
      - name: agent
        image: $E2E_IMAGE
        args: [agent, -retry-join=consul.$namespace.svc, -retry-interval=5s, -config-file=/gossip/gossip.json,
          '-hcl=disable_update_check = true ${1:-}']
        volumeMounts: [{name: gossip, mountPath: /gossip}, {name: tls, mountPath: /tls}]
END
}

make_state() {
	deploy_ours && apply_client && until_true 120 on_any log_has 'Non-TLS connection attempted' &&
		until_true 120 last_said client ' 500 '
}

requests_are_consequence() { shows_it && judge 'any(.findings[]; .code == "CON605" and .consequenceOf)'; }

cure() {
	until_true 300 requests_are_consequence || return
	apply_client 'tls { defaults { verify_outgoing = true ca_file = "/tls/ca.crt" cert_file = "/tls/tls.crt" key_file = "/tls/tls.key" } }' &&
		until_true 120 last_said client refreshed
}
