{{- /*
Stand-ins for the hook jobs of HashiCorp's chart. These Secrets are hooks, so they are not objects of the release. The CA and
the gossip key are created only if they are missing. Every installation and upgrade issues a new server certificate,
with the first certificate in the CA's Secret as its issuer. That fails if the key belongs to another certificate.
*/}}
{{- $prefix := printf "%s-consul" .Release.Name }}
{{- $namespace := .Release.Namespace }}
{{- $tls := .Values.global.tls }}
{{- if $tls.enabled }}
{{- $ca := dict }}
{{- with lookup "v1" "Secret" $namespace (include "caSecret" .) }}
{{- $key := lookup "v1" "Secret" $namespace (include "caKeySecret" $) }}
{{- $ca = buildCustomCert (get .data $tls.caCert.secretKey) (get $key.data $tls.caKey.secretKey) }}
{{- else }}
{{- $ca = genCA "Consul Agent CA" 3650 }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $prefix }}-ca-cert
  annotations: {helm.sh/hook: pre-install}
data: {tls.crt: {{ b64enc $ca.Cert }}}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $prefix }}-ca-key
  annotations: {helm.sh/hook: pre-install}
data: {tls.key: {{ b64enc $ca.Key }}}
{{- end }}
{{- $name := print "server.dc1." .Values.global.domain }}
{{- $service := printf "%s-server.%s.svc" $prefix $namespace }}
{{- $names := concat (list $name (print "*." $name) "localhost" $service (print "*." $service)) $tls.serverAdditionalDNSSANs }}
{{- $server := genSignedCert $name (append $tls.serverAdditionalIPSANs "127.0.0.1") $names 730 $ca }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $prefix }}-server-cert
  annotations: {helm.sh/hook: "pre-install,pre-upgrade"}
data: {tls.crt: {{ b64enc $server.Cert }}, tls.key: {{ b64enc $server.Key }}}
{{- /* Helm 3 drops the last line of a hook if it has exactly 4,096 bytes, which the line above can have. */}}
type: kubernetes.io/tls
{{- end }}
{{- $gossip := print $prefix "-gossip-encryption-key" }}
{{- if and .Values.global.gossipEncryption.autoGenerate (not (lookup "v1" "Secret" $namespace $gossip)) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $gossip }}
  annotations: {helm.sh/hook: pre-install}
data: {key: {{ randBytes 32 | b64enc }}}
{{- end }}
