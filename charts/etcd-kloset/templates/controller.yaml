{{- include "etcd-kloset.applyDefaults" . }}
{{- if .Values.controller.enabled }}
{{- $name := printf "%s-controller" (include "etcd-kloset.fullname" .) }}
{{- $account := dict "kind" "ServiceAccount" "name" (include "etcd-kloset.serviceAccountName" (dict "root" . "service" "controller")) "namespace" .Release.Namespace }}
{{- $secrets := dict "apiGroups" (list "") "resources" (list "secrets") "verbs" (list "get") }}
# Registers the clusters that BackupTargets declare. It is an ordinary API client, and connects to no store, Redis or etcd.
{{ include "etcd-kloset.deployment" (dict "root" . "service" "controller" "values" .Values.controller) | trim }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-config
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
data:
  etcd-kloset.yaml: |
    {{- include "etcd-kloset.controllerConfig" . | nindent 4 }}
{{- if and .Values.serviceAccount.create (not .Values.serviceAccount.name) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account.name }}
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
automountServiceAccountToken: false
{{- end }}
---
# The controller watches its resources in all namespaces and writes their status.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
rules:
  - apiGroups: [etcd-kloset.io]
    resources: [backuptargets, backupruns]
    verbs: [list, watch]
  # Before it unregisters a cluster, the controller confirms that the BackupTarget was deleted.
  - apiGroups: [etcd-kloset.io]
    resources: [backuptargets]
    verbs: [get]
  - apiGroups: [etcd-kloset.io]
    resources: [backuptargets/status, backupruns/status]
    verbs: [update]
  {{- with .Values.controller.config.discover }}
  # Discovery lists hosted control planes and creates a BackupTarget for each.
  - apiGroups: [etcd-kloset.io]
    resources: [backuptargets]
    verbs: [create, update]
  {{- $kinds := include "etcd-kloset.discovered" $ | fromYaml }}
  {{- range . }}
  - {{ toJson (merge (dict "verbs" (list "list")) (index $kinds .kind)) }}
  {{- end }}
  {{- end }}
  # The UID of kube-system identifies this Kubernetes cluster. That of another namespace tells it from an earlier one of its name.
  - apiGroups: ['']
    resources: [namespaces]
    verbs: [get]
  {{- if not (or .Values.controller.secretNamespaces (include "etcd-kloset.hasOwnerKey" .)) }}
  # The controller reads the Secrets that BackupTargets refer to. It cannot list Secrets.
  - {{ toJson $secrets }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }} }
subjects: [{{ toJson $account }}]
{{- range .Values.controller.secretNamespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-reads-secrets
  namespace: {{ . }}
  labels:
    {{- include "etcd-kloset.labels" $ | nindent 4 }}
rules:
  - {{ toJson $secrets }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-reads-secrets
  namespace: {{ . }}
  labels:
    {{- include "etcd-kloset.labels" $ | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-reads-secrets }
subjects: [{{ toJson $account }}]
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
{{- $toKubernetes := include "etcd-kloset.ports" .Values.controller.kubernetesPorts | fromYaml }}
{{ include "etcd-kloset.apiClientPolicies" (dict "root" . "service" "controller" "moreEgress" (list $toKubernetes)) }}
{{- end }}
{{- end }}
