{{- define "labels" -}}
{app: consul, chart: consul-helm, component: server, release: {{ .Release.Name }}}
{{- end }}

{{- define "image" -}}
{{ .Values.global.image | default .Values.server.image }}
{{- end }}

{{- /* Releases share the nodes, so the namespace selects one of 650 blocks of host ports. See README.md. */}}
{{- define "ports" -}}
{{- $first := add 11000 (mul 8 (mod (.Release.Namespace | sha256sum | adler32sum) 650)) -}}
{{- $shift := ternary (sub $first 8300) 0 .Values.shiftGossipAndRPCPorts -}}
rpc: {{ add 8300 $shift }}
agentLAN: {{ add 8301 $shift }}
serverLAN: {{ add .Values.server.ports.serflan.port $shift }}
wan: {{ add 8302 $shift }}
hostHTTPS: {{ add $first 6 }}
hostGRPC: {{ add $first 7 }}
{{- end }}

{{- define "port" -}}{{- /* NAME PROTOCOL NUMBER IS_ON_HOST */ -}}
{name: {{ index . 0 }}, protocol: {{ index . 1 }}, containerPort: {{ index . 2 }}{{ if last . }}, hostPort: {{ index . 2 }}{{ end }}}
{{- end }}

{{- /*
The servers bootstrap the ACLs with the token in their settings. HashiCorp's ACL job skips the bootstrap if the token's Secret
exists, so the settings omit a token that an earlier installation has left in that Secret.
*/}}
{{- define "skipsBootstrap" -}}
{{- $secret := lookup "v1" "Secret" .Release.Namespace (print .Release.Name "-consul-bootstrap-acl-token") -}}
{{- $config := lookup "v1" "ConfigMap" .Release.Namespace (print .Release.Name "-consul-server-config") -}}
{{- if and (eq (dig "data" "token" "" $secret) (b64enc .Values.token)) (not (contains "master" (dig "data" "server.json" "" $config))) -}}
true
{{- end -}}
{{- end }}

{{- define "settings" -}}
{{- $ports := include "ports" . | fromYaml -}}
{{- $n := int .Values.server.replicas -}}
{{- $expect := int (.Values.server.bootstrapExpect | default $n) -}}
{{- if lt $expect $n }}{{ fail "server.bootstrapExpect is below server.replicas" }}{{ end -}}
{{- $s := dict "server" true "bootstrap_expect" $expect "client_addr" "0.0.0.0" "data_dir" "/consul/data"
    "domain" .Values.global.domain "disable_update_check" true "log_level" .Values.server.logLevel
    "ports" (dict "server" $ports.rpc "serf_lan" $ports.serverLAN "serf_wan" $ports.wan)
    "retry_join" (list (printf "%s-consul-server.%s.svc:%v" .Release.Name .Release.Namespace $ports.serverLAN)) -}}
{{- $s = merge $s (dict "leave_on_terminate" true "autopilot" (dict "min_quorum" (add1 (div $n 2)))) -}}
{{- if .Values.ui.enabled -}}
{{- $s = set $s "ui_config" (dict "enabled" true) -}}
{{- end -}}
{{- if .Values.global.tls.enabled -}}
{{- $s = merge $s (dict "ports" (dict "http" -1 "https" 8501) "tls" (dict
    "internal_rpc" (dict "verify_incoming" true "verify_server_hostname" true)
    "defaults" (dict "verify_outgoing" true "ca_file" "/consul/tls/ca/tls.crt"
        "cert_file" "/consul/tls/server/tls.crt" "key_file" "/consul/tls/server/tls.key"))) -}}
{{- end -}}
{{- if .Values.global.tls.enableAutoEncrypt -}}
{{- $s = merge $s (dict "auto_encrypt" (dict "allow_tls" true) "connect" (dict "enabled" true)) -}}
{{- end -}}
{{- if .Values.telemetry -}}
{{- $s = set $s "telemetry" (dict "prometheus_retention_time" "5m" "disable_hostname" true) -}}
{{- end -}}
{{- if .Values.token -}}
{{- $s = set $s "acl" (dict "enabled" true "default_policy" "deny" "down_policy" "extend-cache"
    "enable_token_persistence" true "tokens" (dict "master" .Values.token)) -}}
{{- if include "skipsBootstrap" . }}{{ $_ := unset $s.acl "tokens" }}{{ end -}}
{{- end -}}
{{- if .Values.aclJob.image -}}
{{- $s = set $s "acl" (dict "enabled" true "default_policy" "deny") -}}
{{- end -}}
{{- toJson $s -}}
{{- end }}

{{- /* The name of the auth method through which the injector logs in, or nothing. */}}
{{- define "authMethod" -}}
{{- if and .Values.token .Values.global.acls.manageSystemACLs }}{{ .Release.Name }}-consul-k8s-component-auth-method{{ end -}}
{{- end }}

{{- define "caSecret" -}}
{{ .Values.global.tls.caCert.secretName | default (print .Release.Name "-consul-ca-cert") }}
{{- end }}

{{- define "caKeySecret" -}}
{{ .Values.global.tls.caKey.secretName | default (print .Release.Name "-consul-ca-key") }}
{{- end }}

{{- define "caVolume" -}}
{name: ca, secret: {secretName: {{ include "caSecret" . }}, items: [{key: {{ .Values.global.tls.caCert.secretKey }}, path: tls.crt}]}}
{{- end }}

{{- define "gossipVariable" -}}
{{- $gossip := .Values.global.gossipEncryption -}}
{{- $secret := $gossip.secretName | default (print .Release.Name "-consul-gossip-encryption-key") -}}
{name: GOSSIP_KEY, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: {{ $gossip.secretKey }} }}}
{{- end }}
