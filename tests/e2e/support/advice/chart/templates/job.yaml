apiVersion: batch/v1
kind: Job
metadata: {name: mesh-consul-server-acl-init}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {chart: consul-helm, release: mesh, component: server-acl-init}
    spec:
      restartPolicy: Never
      containers:
      - name: job
        image: {{ .Values.image }}
        envFrom: [{secretRef: {name: job-settings}}]
        command: [consul, kv, put, initialized, "yes"]
