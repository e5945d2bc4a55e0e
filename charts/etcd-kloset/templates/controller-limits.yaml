{{- include "etcd-kloset.applyDefaults" . }}
{{- /* Keeps the owner key from the controller. See docs/reference/threat-model.md. */}}
{{- if and .Values.controller.enabled (include "etcd-kloset.hasOwnerKey" .) }}
{{- $controller := .Values.controller }}
{{- if has .Release.Namespace (concat ($controller.secretNamespaces | default list) ($controller.restores.namespaces | default list)) }}
{{- fail (printf "The namespace %s has the owner key. Remove it from controller.secretNamespaces and controller.restores.namespaces." .Release.Namespace) }}
{{- end }}
{{- $name := printf "%s-controller" (include "etcd-kloset.fullname" .) }}
{{- $roles := include "etcd-kloset.onDemandRoles" . | fromJson }}
{{- if $roles }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-binds-roles
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
rules:
  - { apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], verbs: [create] }
  - { apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles], resourceNames: {{ keys $roles | sortAlpha | toJson }}, verbs: [bind] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}-binds-roles
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}-binds-roles }
subjects:
  - { kind: ServiceAccount, name: {{ include "etcd-kloset.serviceAccountName" (dict "root" . "service" "controller") }}, namespace: {{ .Release.Namespace }} }
---
{{ include "etcd-kloset.controllerPolicy" (dict "root" . "name" (printf "%s-rolebindings" $name) "spec" (include "etcd-kloset.roleBindingsPolicy" .)) | trim }}
{{- end }}
{{- if not $controller.secretNamespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-reads-secrets
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
rules:
  - { apiGroups: [''], resources: [secrets], verbs: [get] }
{{- end }}
{{- if $controller.restores.enabled }}
{{- range list "pods" "secrets" "pauses" }}
---
{{ include "etcd-kloset.controllerPolicy" (dict "root" $ "name" (printf "%s-%s" $name .) "spec" (include (printf "etcd-kloset.%sPolicy" .) $)) | trim }}
{{- end }}
{{- end }}
{{- end }}
