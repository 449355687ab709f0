{{- if and .Values.token (not .Values.server.updatePartition) }}
{{- $tls := .Values.global.tls.enabled }}
{{- $host := printf "%s-consul-server.%s.svc" .Release.Name .Release.Namespace }}
{{- $method := include "authMethod" . }}
# A stand-in for the chart's ACL job. Helm waits for it, and it waits for a leader.
# Requests without a token may read nodes and services, so that DNS works. They see the members, but not raft.
# Each server gets its agent token through the API, and stores it on its volume. The word 'agent' is quoted in that
# command, because the plugin would otherwise take this pod for a client agent.
# The auth method gets the current reviewer JWT in each run.
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-anonymous
  annotations: {helm.sh/hook: "post-install,post-upgrade", helm.sh/hook-delete-policy: "hook-succeeded,before-hook-creation"}
spec:
  restartPolicy: OnFailure
  terminationGracePeriodSeconds: 1
  {{- if $tls }}
  volumes: [{{ include "caVolume" . }}]
  {{- end }}
  containers:
  - name: allow
    image: {{ include "image" . }}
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
    {{- if $method }}
    - {name: REVIEWER_JWT, valueFrom: {secretKeyRef: {name: {{ .Release.Name }}-consul-auth-method, key: token}}}
    {{- end }}
    command:
    - /bin/sh
    - -c
    - |
      until
        consul acl policy create -name look -rules 'node_prefix "" {policy="read"} service_prefix "" {policy="read"}'
        consul acl token update -id 00000000-0000-0000-0000-000000000002 -policy-name look
      do sleep 2; done
      secret=22222222-${CONSUL_HTTP_TOKEN#*-}
      until consul acl token list | grep -q 'Server Token'; do
        consul acl policy create -name agent-token -rules 'node_prefix "" {policy="write"} service_prefix "" {policy="read"}'
        consul acl token create -description 'Server Token for all' -secret $secret -policy-name agent-token || sleep 2
      done
      {{- range until (int .Values.server.replicas) }}
      address={{ ternary "https" "http" $tls }}://{{ $.Release.Name }}-consul-server-{{ . }}.{{ $host }}:{{ ternary 8501 8500 $tls }}
      until consul acl set-agent-token -http-addr $address -tls-server-name {{ $host }} 'agent' $secret; do sleep 2; done
      {{- end }}
      {{- if $method }}
      {{- $role := print .Release.Name "-consul-connect-inject-acl-role" }}
      until
        consul acl auth-method create -type kubernetes -name {{ $method }} -kubernetes-host https://kubernetes.default.svc \
          -kubernetes-ca-cert @/var/run/secrets/kubernetes.io/serviceaccount/ca.crt -kubernetes-service-account-jwt "$REVIEWER_JWT" >/dev/null
      do sleep 2; done
      until consul acl binding-rule list -method {{ $method }} -format json | grep -q {{ $role }}; do
        consul acl policy create -name connect-inject-policy -rules 'node_prefix "" {policy="write"} service_prefix "" {policy="write"}'
        consul acl role create -name {{ $role }} -policy-name connect-inject-policy
        consul acl role read -name {{ $role }} && consul acl binding-rule create -method {{ $method }} -bind-type role -bind-name {{ $role }} \
          -selector 'serviceaccount.name=="{{ .Release.Name }}-consul-connect-injector"' || sleep 2
      done
      {{- end }}
{{- end }}
