{{- include "etcd-kloset.applyDefaults" . }}
{{- /*
The setup job is an ordinary object, not a hook. A pre-install hook would run before its volume and configuration exist, and a
post-install hook would wait for pods that wait for its Secrets. The chart renders nothing random and needs no `lookup`, so
Argo CD and Flux get the same objects as `helm install`.
*/}}
{{- if .Values.setup.recipient }}
{{- $name := printf "%s-setup" (include "etcd-kloset.fullname" .) }}
{{- $context := dict "root" . "service" "setup" "values" dict }}
{{- $template := include "etcd-kloset.setupPod" $context }}
apiVersion: batch/v1
kind: Job
metadata:
  # The pod template of a Job is immutable, so a changed template gets a new Job.
  name: {{ $name }}-{{ sha256sum $template | trunc 8 }}
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
    app.kubernetes.io/component: setup
spec:
  # The job retries until the cause is fixed, for example by creating a missing bucket or Secret.
  backoffLimit: 1000000
  template:
    {{- $template | nindent 4 }}
{{- include "etcd-kloset.serviceAccount" $context }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
rules:
  # Kubernetes cannot restrict `create` to names.
  - { apiGroups: [''], resources: [secrets], verbs: [create] }
  - apiGroups: ['']
    resources: [secrets]
    resourceNames:
      {{- range list "redis" "apiKeys" "definitions" "writerKey" "maintenanceKey" }}
      - {{ (index $.Values .).existingSecret }}
      {{- end }}
    verbs: [get]
  - { apiGroups: [''], resources: [secrets], resourceNames: [{{ $name }}-journal], verbs: [get, delete] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "etcd-kloset.serviceAccountName" $context }}, namespace: {{ .Release.Namespace }} }
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "etcd-kloset.selector" . | nindent 6 }}
      app.kubernetes.io/component: setup
  policyTypes: [Egress]
  egress:
    - {{ include "etcd-kloset.ports" .Values.setup.kubernetesPorts | fromYaml | toJson }}
{{- end }}
{{- end }}
