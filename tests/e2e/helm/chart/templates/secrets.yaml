{{- $prefix := printf "%s-consul" .Release.Name }}
{{- if .Values.global.tls.enabled }}
{{- $ca := genCA "Consul Agent CA" 3650 }}
{{- with lookup "v1" "Secret" .Release.Namespace (print $prefix "-ca-cert") }}
{{- $key := lookup "v1" "Secret" $.Release.Namespace (print $prefix "-ca-key") }}
{{- $ca = buildCustomCert (get .data "tls.crt") (get $key.data "tls.key") }}
{{- end }}
{{- $names := list "server.dc1.consul" "localhost" (printf "%s-server.%s.svc" $prefix .Release.Namespace) }}
{{- $server := genSignedCert "server.dc1.consul" (list "127.0.0.1") $names 730 $ca }}
apiVersion: v1
kind: Secret
metadata: {name: {{ $prefix }}-ca-cert}
data: {tls.crt: {{ b64enc $ca.Cert }}}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $prefix }}-ca-key}
data: {tls.key: {{ b64enc $ca.Key }}}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $prefix }}-server-cert}
data: {tls.crt: {{ b64enc $server.Cert }}, tls.key: {{ b64enc $server.Key }}}
{{- end }}
{{- $gossip := print $prefix "-gossip-encryption-key" }}
{{- if and .Values.global.gossipEncryption.autoGenerate .Release.IsInstall }}
---
# Made once, and no part of the release.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $gossip }}
  annotations: {helm.sh/hook: pre-install}
stringData: {key: {{ randBytes 32 | quote }}}
{{- end }}
