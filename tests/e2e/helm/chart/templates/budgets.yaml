{{- if .Values.server.disruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ .Release.Name }}-consul-server, labels: {{ include "labels" . }}}
spec:
  maxUnavailable: {{ min .Values.server.disruptionBudget.maxUnavailable (sub .Values.server.replicas 1) }}
  selector: {matchLabels: {{ include "labels" . }}}
{{- end }}
