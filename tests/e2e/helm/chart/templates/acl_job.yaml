{{- if .Values.aclJob.image }}
{{- $prefix := print .Release.Name "-consul" }}
{{- $name := print $prefix "-server-acl-init" }}
{{- $labels := printf "app: consul, chart: consul-helm, release: %s" .Release.Name }}
{{- $address := printf "{name: CONSUL_HTTP_ADDR, value: \"%s-server.%s.svc:8500\"}" $prefix .Release.Namespace }}
{{- if .Values.aclJob.enabled }}
# A stand-in for an ACL job that bootstraps the ACLs itself. Like HashiCorp's job, it fails if they have been bootstrapped and
# the token's Secret is missing.
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ $name }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: {{ $name }}}
rules: [{apiGroups: [""], resources: [secrets], verbs: [create]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ $name }}}]
roleRef: {kind: Role, name: {{ $name }}, apiGroup: rbac.authorization.k8s.io}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  {{- with .Values.aclJob.hook }}
  annotations: {helm.sh/hook: {{ quote . }}}
  {{- end }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: { {{ $labels }}, component: server-acl-init}
      annotations: {note: {{ quote .Values.aclJob.note }}}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}
      volumes: [{name: tokens, emptyDir: {}}]
      initContainers:
      - name: create
        image: {{ include "image" . }}
        volumeMounts: [{name: tokens, mountPath: /tokens}]
        env:
        - {{ $address }}
        - {name: STORED, valueFrom: {secretKeyRef: {name: {{ $prefix }}-bootstrap-acl-token, key: token, optional: true}}}
        command:
        - /bin/sh
        - -ec
        - |
          secret_id() { awk '/^SecretID/ { print $2 }' | grep .; }
          until consul acl token read -self -token anonymous; do sleep 2; done
          CONSUL_HTTP_TOKEN=${STORED:-$(consul acl bootstrap | secret_id)}
          export CONSUL_HTTP_TOKEN
          echo "$CONSUL_HTTP_TOKEN" >/tokens/bootstrap
          consul acl token create -policy-name global-management | secret_id >/tokens/sync-catalog
      containers:
      - name: store
        image: {{ .Values.aclJob.image }}
        volumeMounts: [{name: tokens, mountPath: /tokens}]
        workingDir: /var/run/secrets/kubernetes.io/serviceaccount
        command:
        - sh
        - -ec
        - |
          for each in bootstrap sync-catalog; do
            printf 'metadata: {name: %s}\nstringData: {token: %s}\n' "{{ $prefix }}-$each-acl-token" "$(cat /tokens/$each)" |
              curl -s -o /dev/null --cacert ca.crt --oauth2-bearer "$(cat token)" -H Content-Type:application/yaml --data-binary @- \
                "https://$KUBERNETES_SERVICE_HOST/api/v1/namespaces/$(cat namespace)/secrets"
          done
---
# A stand-in for a controller. It needs the job's token, and is ready while it can write to Consul.
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $prefix }}-sync-catalog, labels: { {{ $labels }}, component: sync-catalog}}
spec:
  selector: {matchLabels: { {{ $labels }}, component: sync-catalog}}
  template:
    metadata: {labels: { {{ $labels }}, component: sync-catalog}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: sync
        image: {{ include "image" . }}
        command: [sleep, "86400"]
        env:
        - {{ $address }}
        - {name: CONSUL_HTTP_TOKEN, valueFrom: {secretKeyRef: {name: {{ $prefix }}-sync-catalog-acl-token, key: token}}}
        readinessProbe: {exec: {command: [consul, kv, put, synced, "yes"]}, periodSeconds: 10, timeoutSeconds: 10}
{{- end }}
{{- end }}
