{{- /*
A stand-in for the job tls-init-cleanup, which keeps a CA that the user has provided. Helm deletes an object that has the name of
a hook, and deletes the hook afterward, so no pod is needed.
*/}}
{{- $tls := .Values.global.tls }}
{{- if and $tls.enabled .Values.tlsInitCleanup }}
{{- $is_provided := and $tls.caCert.secretName $tls.caKey.secretName }}
{{- range ternary (list "server-cert") (list "server-cert" "ca-cert" "ca-key") (not (empty $is_provided)) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $.Release.Name }}-consul-{{ . }}
  annotations: {helm.sh/hook: pre-delete, helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
{{- end }}
{{- end }}
