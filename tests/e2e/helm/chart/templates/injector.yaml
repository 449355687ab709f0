{{- /* A stand-in for the injector. As in HashiCorp's chart, its budget allows no eviction of one or two replicas. */}}
{{- if .Values.connectInject.enabled }}
{{- $labels := include "labels" . | replace "component: server" "component: connect-injector" }}
{{- $method := include "authMethod" . }}
{{- $tls := .Values.global.tls.enabled }}
{{- $host := printf "%s-consul-server.%s.svc" .Release.Name .Release.Namespace }}
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}-consul-connect-injector, labels: {{ $labels }}}
spec:
  replicas: {{ .Values.connectInject.replicas }}
  selector: {matchLabels: {{ $labels }}}
  template:
    metadata: {labels: {{ $labels }}}
    spec:
      terminationGracePeriodSeconds: 1
      {{- if $method }}
      serviceAccountName: {{ .Release.Name }}-consul-connect-injector
      volumes: [{{ if $tls }}{{ include "caVolume" . }}{{ end }}]
      {{- end }}
      containers:
      - name: sidecar-injector
        image: {{ include "image" . }}
        {{- if not $method }}
        command: [sleep, "86400"]
        env: [{name: CONSUL_ADDRESSES, value: {{ $host }}}]
        {{- else }}
        # It tries to log in until that succeeds, and is not ready before. It never logs in again, and logs out when it stops.
        # A test can delay the login with the file /tmp/hold.
        command:
        - /bin/sh
        - -c
        - |
          export CONSUL_HTTP_ADDR={{ ternary "https" "http" $tls }}://$CONSUL_ADDRESSES:{{ ternary 8501 8500 $tls }} CONSUL_CACERT=$CONSUL_CACERT_FILE
          trap 'consul logout -token-file /tmp/token; exit' TERM
          until [ ! -e /tmp/hold ] &&
            consul login -method "$CONSUL_LOGIN_AUTH_METHOD" -meta "${CONSUL_LOGIN_META%,*}" -meta "${CONSUL_LOGIN_META#*,}" \
            -bearer-token-file /var/run/secrets/kubernetes.io/serviceaccount/token -token-sink-file /tmp/token
          do sleep 2; done
          echo '[INFO]  consul-server-connection-manager: ACL auth method login succeeded'
          sleep 86400 & wait
        readinessProbe: {exec: {command: [test, -s, /tmp/token]}, periodSeconds: 3, timeoutSeconds: 30}
        env:
        - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: CONSUL_ADDRESSES, value: {{ $host }}}
        - {name: CONSUL_LOGIN_AUTH_METHOD, value: {{ $method }}}
        - {name: CONSUL_LOGIN_META, value: "component=connect-injector,pod=$(NAMESPACE)/$(POD_NAME)"}
        {{- if $tls }}
        - {name: CONSUL_CACERT_FILE, value: /consul/tls/ca/tls.crt}
        volumeMounts: [{name: ca, mountPath: /consul/tls/ca}]
        {{- end }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ .Release.Name }}-consul-connect-injector, labels: {{ $labels }}}
spec:
  {{- with .Values.connectInject.disruptionBudget.minAvailable }}
  minAvailable: {{ . }}
  {{- else }}
  maxUnavailable: {{ div (sub .Values.connectInject.replicas 1) 2 }}
  {{- end }}
  selector: {matchLabels: {{ $labels }}}
{{- end }}
