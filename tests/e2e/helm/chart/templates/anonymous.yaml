{{- if .Values.token }}
{{- $tls := .Values.global.tls.enabled }}
{{- $host := printf "%s-consul-server.%s.svc" .Release.Name .Release.Namespace }}
# Requests without a token may read nodes and services, so that DNS works. They see the members, but not raft.
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-anonymous
  annotations: {helm.sh/hook: post-install, helm.sh/hook-delete-policy: hook-succeeded}
spec:
  restartPolicy: OnFailure
  {{- if $tls }}
  volumes: [{{ include "caVolume" . }}]
  {{- end }}
  containers:
  - name: allow
    image: {{ .Values.server.image }}
    {{- if $tls }}
    volumeMounts: [{name: ca, mountPath: /ca}]
    env:
    - {name: CONSUL_HTTP_ADDR, value: "https://{{ $host }}:8501"}
    - {name: CONSUL_CACERT, value: /ca/tls.crt}
    {{- else }}
    env:
    - {name: CONSUL_HTTP_ADDR, value: "{{ $host }}:8500"}
    {{- end }}
    - {name: CONSUL_HTTP_TOKEN, value: {{ quote .Values.token }}}
    command:
    - /bin/sh
    - -c
    - |
      until
        consul acl policy create -name look -rules 'node_prefix "" {policy="read"} service_prefix "" {policy="read"}'
        consul acl token update -id 00000000-0000-0000-0000-000000000002 -policy-name look
      do sleep 1; done
{{- end }}
