{{- $name := printf "%s-consul-server" .Release.Name }}
{{- $labels := include "labels" . }}
{{- $tls := .Values.global.tls.enabled }}
{{- $gossip := or .Values.global.gossipEncryption.autoGenerate .Values.global.gossipEncryption.secretName }}
{{- $exposed := .Values.server.exposeGossipAndRPCPorts }}
{{- $ports := include "ports" . | fromYaml }}
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ $name }}-config, labels: {{ $labels }}}
data:
  server.json: {{ include "settings" . | quote }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports: [{name: http, port: 8500}]
{{- if .Values.dns.enabled }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ .Release.Name }}-consul-dns}
spec:
  selector: {{ $labels }}
  ports: [{name: dns-tcp, port: 53, targetPort: 8600}, {name: dns-udp, port: 53, protocol: UDP, targetPort: 8600}]
{{- end }}
{{- if .Values.token }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-consul-bootstrap-acl-token
  annotations: {helm.sh/resource-policy: keep} # HashiCorp's ACL job creates it, so `helm uninstall` leaves it
stringData: {token: {{ quote .Values.token }}}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec:
  replicas: {{ .Values.server.replicas }}
  serviceName: {{ $name }}
  podManagementPolicy: Parallel
  selector: {matchLabels: {{ $labels }}}
  {{- if .Values.server.updatePartition }}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: {{ .Values.server.updatePartition }}}}
  {{- end }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations:
        settings-sum: {{ include "settings" . | sha256sum | quote }}
        {{- .Values.server.annotations | nindent 8 }}
    spec:
      {{- with .Values.server.affinity }}
      affinity: {{ fromYaml . | toJson }}
      {{- end }}
      securityContext: {runAsUser: 100, runAsGroup: 1000, fsGroup: 1000}
      volumes:
      - {name: settings, configMap: {name: {{ $name }}-config}}
      - {name: late, emptyDir: {}}
      {{- if $tls }}
      - {{ include "caVolume" . }}
      - {name: cert, secret: {secretName: {{ $name }}-cert}}
      {{- end }}
      containers:
      - name: consul
        image: {{ .Values.server.image | default .Values.global.image | required "set server.image or global.image" }}
        env:
        - {name: CONSUL_DISABLE_PERM_MGMT, value: "true"}
        - {name: OWN_IP, valueFrom: {fieldRef: {fieldPath: status.{{ ternary "hostIP" "podIP" $exposed }}}}}
        {{- if $tls }}
        - {name: CONSUL_HTTP_ADDR, value: "https://localhost:8501"}
        - {name: CONSUL_CACERT, value: /consul/tls/ca/tls.crt}
        {{- end }}
        {{- if $gossip }}
        - {{ include "gossipVariable" . }}
        {{- end }}
        resources: {{ toJson .Values.server.resources }}
        command:
        - /bin/sh
        - -ec
        # A part of the settings is written at the start, and cannot be read from the API server.
        - |
          {{- with .Values.startMemory }}
          dd if=/dev/zero of=/dev/null count=1 bs={{ . }}
          {{- end }}
          echo {{ .Values.server.extraConfig | mustFromJson | toJson | squote }} >/consul/late/more.json
          exec docker-entrypoint.sh consul agent -advertise="$OWN_IP" -config-dir=/consul/config -config-dir=/consul/late
          {{- if $gossip }} -encrypt="${GOSSIP_KEY}"{{ end }}
        ports:
        - {{ ternary "{name: https, containerPort: 8501}" "{name: http, containerPort: 8500}" $tls }}
        - {name: grpc, containerPort: 8502{{ if $exposed }}, hostPort: {{ $ports.hostGRPC }}{{ end }}}
        - {{ include "port" (list "serflan-tcp" "TCP" $ports.serverLAN $exposed) }}
        - {{ include "port" (list "serflan-udp" "UDP" $ports.serverLAN $exposed) }}
        - {{ include "port" (list "serfwan-tcp" "TCP" $ports.wan $exposed) }}
        - {{ include "port" (list "serfwan-udp" "UDP" $ports.wan $exposed) }}
        - {{ include "port" (list "server" "TCP" $ports.rpc $exposed) }}
        # Ready as soon as it knows of a leader, even if it has no vote yet.
        readinessProbe:
          {{- if $tls }}
          exec: {command: [consul, catalog, nodes]}
          periodSeconds: 10
          {{- else }}
          exec: {command: [/bin/sh, -c, 'wget -qO- http://127.0.0.1:8500/v1/status/leader | grep -q :{{ $ports.rpc }}']}
          periodSeconds: 3
          {{- end }}
          initialDelaySeconds: 5
          timeoutSeconds: 5
          failureThreshold: 2
        volumeMounts:
        - {name: data-{{ .Release.Namespace }}, mountPath: /consul/data}
        - {name: settings, mountPath: /consul/config}
        - {name: late, mountPath: /consul/late}
        {{- if $tls }}
        - {name: ca, mountPath: /consul/tls/ca}
        - {name: cert, mountPath: /consul/tls/server}
        {{- end }}
  volumeClaimTemplates:
  - metadata: {name: data-{{ .Release.Namespace }}}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: {{ .Values.server.storage }} }}
      {{- with .Values.server.storageClass }}
      storageClassName: {{ . }}
      {{- end }}
