# For the spec of a pod in namespace @secret_namespace@. "app" is your container.
containers:
- name: app
  envFrom:
  - secretRef:
      name: "@secret@"
%if tls
  volumeMounts:
  - name: consul-ca
    mountPath: @path@
    readOnly: true
volumes:
- name: consul-ca
  secret:
    secretName: "@secret@"
    items:
    - key: ca.crt
      path: ca.crt
%end
