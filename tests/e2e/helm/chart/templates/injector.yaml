{{- /* A stand-in for the injector. As in HashiCorp's chart, its budget allows no eviction of one or two replicas. */}}
{{- if .Values.connectInject.enabled }}
{{- $labels := include "labels" . | replace "component: server" "component: connect-injector" }}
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
      containers:
      - name: sidecar-injector
        image: {{ include "image" . }}
        command: [sleep, "86400"]
        env: [{name: CONSUL_ADDRESSES, value: {{ .Release.Name }}-consul-server.{{ .Release.Namespace }}.svc}]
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
