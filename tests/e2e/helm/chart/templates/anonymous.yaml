{{- if .Values.token }}
# Requests without a token may read nodes and services, so that DNS works. They see the members, but not raft.
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-anonymous
  annotations: {helm.sh/hook: post-install, helm.sh/hook-delete-policy: hook-succeeded}
spec:
  restartPolicy: OnFailure
  containers:
  - name: allow
    image: {{ .Values.server.image }}
    env:
    - {name: CONSUL_HTTP_ADDR, value: "{{ .Release.Name }}-consul-server.{{ .Release.Namespace }}.svc:8500"}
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
