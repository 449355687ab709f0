# Add this to a pod spec in namespace @secret_namespace@. "app" is your container.
containers:
- name: app
  envFrom:
  - secretRef: {name: "@secret@"}
%if node_address
  env:
  - name: HOST_IP
    valueFrom: {fieldRef: {fieldPath: status.hostIP}}
  - name: CONSUL_HTTP_ADDR
    value: "@node_address@"
  - name: CONSUL_TLS_SERVER_NAME
    value: ""
%end
%if node_ssl
  - name: CONSUL_HTTP_SSL
    value: "@node_ssl@"
%end
%if tls
  volumeMounts:
  - {name: consul-ca, mountPath: @path@, readOnly: true}
volumes:
- name: consul-ca
  secret:
    secretName: "@secret@"
    items:
    - {key: ca.crt, path: ca.crt}
%end
