{{- /* What the auth method needs. Its reviewer JWT belongs to a ServiceAccount of the release, so `helm uninstall` invalidates it. */}}
{{- if include "authMethod" . }}
{{- $reviewer := print .Release.Name "-consul-auth-method" }}
{{- $subjects := printf "[{kind: ServiceAccount, name: %s, namespace: %s}]" $reviewer .Release.Namespace }}
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ .Release.Name }}-consul-connect-injector}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ $reviewer }}}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $reviewer }}, annotations: {kubernetes.io/service-account.name: {{ $reviewer }}}}
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: {{ $reviewer }}}
rules: [{apiGroups: [""], resources: [serviceaccounts], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ $reviewer }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $reviewer }}}
subjects: {{ $subjects }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ .Release.Namespace }}-{{ $reviewer }}
  {{- /* Tests delete their namespace without uninstalling the release. */}}
  {{- with lookup "v1" "Namespace" "" .Release.Namespace }}
  ownerReferences: [{apiVersion: v1, kind: Namespace, name: {{ .metadata.name }}, uid: {{ .metadata.uid }}}]
  {{- end }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: system:auth-delegator}
subjects: {{ $subjects }}
{{- end }}
