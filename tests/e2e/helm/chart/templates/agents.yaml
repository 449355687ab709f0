{{- if .Values.client.enabled }}
{{- $labels := printf "{app: consul, chart: consul-helm, component: client, release: %s}" .Release.Name }}
{{- $auto := .Values.global.tls.enableAutoEncrypt }}
{{- $domain := .Values.global.domain }}
{{- $ports := include "ports" . | fromYaml }}
{{- $exposed := .Values.client.exposeGossipPorts }}
{{- $servers := print .Release.Name "-consul-server" }}
# Each new pod signs its own certificate with the CA's key and the first certificate in the CA's Secret. With enableAutoEncrypt,
# it asks the servers for one instead. In both cases, it verifies the servers with the mounted CA.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: {{ .Release.Name }}-consul-client, labels: {{ $labels }}}
spec:
  selector: {matchLabels: {{ $labels }}}
  {{- with .Values.client.updateStrategy }}
  updateStrategy: {{ fromYaml . | toJson }}
  {{- end }}
  template:
    metadata:
      labels: {{ $labels }}
      {{- with .Values.client.annotations }}
      annotations: {{ fromYaml . | toJson }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: 10
      {{- with .Values.client.affinity }}
      affinity: {{ fromYaml . | toJson }}
      {{- end }}
      volumes:
      {{- with .Values.client.dataDirectoryHostPath }}
      - {name: data, hostPath: {path: {{ . }}, type: DirectoryOrCreate}}
      {{- else }}
      - {name: data, emptyDir: {}}
      {{- end }}
      - {{ include "caVolume" . }}
      {{- if not $auto }}
      - {name: cert, emptyDir: {}}
      - name: consul-ca-key
        secret: {secretName: {{ include "caKeySecret" . }}, items: [{key: {{ .Values.global.tls.caKey.secretKey }}, path: tls.key}]}
      initContainers:
      - name: client-tls-init
        image: {{ include "image" . }}
        workingDir: /consul/tls/client
        env:
        - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        command:
        - /bin/sh
        - -ec
        - >-
          consul tls cert create -client -domain={{ $domain }} -ca=/consul/tls/ca/cert/tls.crt -key=/consul/tls/ca/key/tls.key
          -additional-ipaddress="$HOST_IP" -additional-ipaddress="$POD_IP";
          mv *-key.pem tls.key; mv *.pem tls.crt
        volumeMounts:
        - {name: cert, mountPath: /consul/tls/client}
        - {name: ca, mountPath: /consul/tls/ca/cert}
        - {name: consul-ca-key, mountPath: /consul/tls/ca/key}
      {{- end }}
      containers:
      - name: consul
        image: {{ include "image" . }}
        env:
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: OWN_IP, valueFrom: {fieldRef: {fieldPath: status.{{ ternary "hostIP" "podIP" $exposed }}}}}
        - {name: CONSUL_HTTP_ADDR, value: "https://localhost:8501"}
        {{- if $auto }}
        - {name: CONSUL_HTTP_SSL_VERIFY, value: "false"}
        {{- else }}
        - {name: CONSUL_CACERT, value: /consul/tls/ca/tls.crt}
        {{- end }}
        - {{ include "gossipVariable" . }}
        command:
        - /bin/sh
        - -ec
        - >-
          exec consul agent -node="$NODE" -advertise="$OWN_IP" -client=0.0.0.0 -data-dir=/consul/data -encrypt="${GOSSIP_KEY}"
          {{- range .Values.client.join }}
          -retry-join={{ quote . }}
          {{- else }}
          {{- range until (int .Values.server.replicas) }}
          -retry-join="{{ $servers }}-{{ . }}.{{ $servers }}.{{ $.Release.Namespace }}.svc:{{ $ports.serverLAN }}"
          {{- end }}
          {{- end }}
          -retry-interval=3s -serf-lan-port={{ $ports.agentLAN }} -server-port={{ $ports.rpc }}
          -hcl='leave_on_terminate = true' -hcl='disable_update_check = true'
          -domain={{ $domain }} -hcl='ports { https = 8501, http = -1 }'
          -hcl='tls { defaults { ca_file = "/consul/tls/ca/tls.crt", verify_outgoing = true } }'
          {{- if $auto }}
          -hcl='auto_encrypt { tls = true }' -hcl="auto_encrypt { ip_san = [\"$OWN_IP\"] }"
          {{- else }}
          -hcl='tls { defaults { cert_file = "/consul/tls/client/tls.crt", key_file = "/consul/tls/client/tls.key" } }'
          -hcl='tls { internal_rpc { verify_incoming = true, verify_server_hostname = true } }'
          {{- end }}
          -hcl='acl { enabled = true, default_policy = "deny", tokens { agent = "{{ .Values.token }}" } }'
        ports:
        - {name: https, containerPort: 8501, hostPort: {{ $ports.hostHTTPS }}}
        - {name: grpc, containerPort: 8502, hostPort: {{ $ports.hostGRPC }}}
        - {{ include "port" (list "serflan-tcp" "TCP" $ports.agentLAN $exposed) }}
        - {{ include "port" (list "serflan-udp" "UDP" $ports.agentLAN $exposed) }}
        readinessProbe:
          httpGet: {scheme: HTTPS, port: 8501, path: /v1/catalog/nodes} # needs a leader
          periodSeconds: 5
          timeoutSeconds: 10
        volumeMounts:
        - {name: data, mountPath: /consul/data}
        - {name: ca, mountPath: /consul/tls/ca}
        {{- if not $auto }}
        - {name: cert, mountPath: /consul/tls/client}
        {{- end }}
{{- end }}
