{{- if .Values.client.enabled }}
{{- $labels := printf "{app: consul, chart: consul-helm, component: client, release: %s}" .Release.Name }}
# Each new pod signs its own certificate with the CA's key, and starts with the gossip key in the Secret. Unlike the agents of
# HashiCorp's chart, these agents use the management token, and have no host ports.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: {{ .Release.Name }}-consul-client, labels: {{ $labels }}}
spec:
  selector: {matchLabels: {{ $labels }}}
  template:
    metadata: {labels: {{ $labels }}}
    spec:
      volumes:
      - {name: data, emptyDir: {}}
      - {name: cert, emptyDir: {}}
      - {{ include "caVolume" . }}
      - {name: ca-key, secret: {secretName: {{ include "caKeySecret" . }}}}
      initContainers:
      - name: client-tls-init
        image: {{ .Values.server.image }}
        workingDir: /cert
        command: [consul, tls, cert, create, -client, -ca=/ca/tls.crt, -key=/ca-key/{{ .Values.global.tls.caKey.secretKey }}]
        volumeMounts:
        - {name: cert, mountPath: /cert}
        - {name: ca, mountPath: /ca}
        - {name: ca-key, mountPath: /ca-key}
      containers:
      - name: consul
        image: {{ .Values.server.image }}
        env:
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: OWN_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: CONSUL_CACERT, value: /consul/tls/ca/tls.crt}
        - {{ include "gossipVariable" . }}
        command:
        - /bin/sh
        - -ec
        - >-
          exec consul agent -node="$NODE" -advertise="$OWN_IP" -client=0.0.0.0 -data-dir=/consul/data -encrypt="${GOSSIP_KEY}"
          -retry-join={{ .Release.Name }}-consul-server.{{ .Release.Namespace }}.svc:8301 -retry-interval=3s
          -hcl='leave_on_terminate = true' -hcl='disable_update_check = true'
          -hcl='verify_outgoing = true' -hcl='verify_server_hostname = true' -hcl='ca_file = "/consul/tls/ca/tls.crt"'
          -hcl='cert_file = "/consul/tls/client/dc1-client-consul-0.pem"'
          -hcl='key_file = "/consul/tls/client/dc1-client-consul-0-key.pem"'
          -hcl='acl { enabled = true, default_policy = "deny", tokens { agent = "{{ .Values.token }}" } }'
        ports: [{name: http, containerPort: 8500}]
        readinessProbe:
          exec: {command: [/bin/sh, -c, 'wget -qO- http://127.0.0.1:8500/v1/status/leader | grep -q :8300']}
          periodSeconds: 5
          timeoutSeconds: 10
        volumeMounts:
        - {name: data, mountPath: /consul/data}
        - {name: ca, mountPath: /consul/tls/ca}
        - {name: cert, mountPath: /consul/tls/client}
{{- end }}
