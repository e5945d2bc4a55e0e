{{- include "etcd-kloset.applyDefaults" . }}
{{- if .Values.controller.restores.enabled }}
{{- if not .Values.controller.enabled }}
{{- fail "controller.restores.enabled needs controller.enabled." }}
{{- end }}
{{- $name := printf "%s-restores" (include "etcd-kloset.fullname" .) }}
{{- $account := dict "kind" "ServiceAccount" "name" (include "etcd-kloset.serviceAccountName" (dict "root" . "service" "controller")) "namespace" .Release.Namespace }}
{{- /* Uninstalling keeps the CRD with its resources, and so also the policy that protects them. */}}
{{- range regexSplit "(?m)^---$" (.Files.Get "files/restore-run.yaml") -1 }}
---
{{ $made := fromYaml . }}
{{- $_ := set $made.metadata "annotations" (include "etcd-kloset.keepAnnotations" $ | fromYaml) }}
{{- with $.Values.commonLabels }}{{ $_ := set $made.metadata "labels" . }}{{ end }}
{{- toYaml $made }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
rules:
  - { apiGroups: [etcd-kloset.io], resources: [restoreruns], verbs: [get, list, watch, patch] }
  - { apiGroups: [etcd-kloset.io], resources: [restoreruns/status], verbs: [update] }
  # The controller binds volumes to other claims. It cannot delete one.
  - { apiGroups: [''], resources: [persistentvolumes], verbs: [get, patch] }
  - { apiGroups: [kamaji.clastix.io], resources: [datastores, tenantcontrolplanes], verbs: [get, list] }
  # The new volumes must be where the members can run.
  - { apiGroups: [''], resources: [nodes], verbs: [get, list] }
  - { apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [get] }
  {{- if not .Values.controller.restores.namespaces }}
  # Kamaji's tenants and HyperShift's HostedClusters are outside the namespace of their etcd.
  - { apiGroups: [apps], resources: [deployments], verbs: [get] }
  - { apiGroups: [apps], resources: [deployments/scale], verbs: [patch] }
  # A Deployment's status does not count the pods that are still terminating.
  - { apiGroups: [''], resources: [pods], verbs: [list] }
  - { apiGroups: [kamaji.clastix.io], resources: [tenantcontrolplanes], verbs: [patch] }
  - { apiGroups: [hypershift.openshift.io], resources: [hostedclusters], verbs: [get, patch] }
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
---
# What a restore does in the namespaces of an etcd and of its operator's resources.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-in-namespace
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
rules:
  - { apiGroups: [apps], resources: [deployments, statefulsets], verbs: [get, list] }
  - { apiGroups: [apps], resources: [deployments/scale, statefulsets/scale], verbs: [patch] }
  - { apiGroups: [batch], resources: [jobs], verbs: [get, list, create, delete] }
  # Kubernetes neither stops nor starts the members of an OrderedReady StatefulSet past a broken one, so the controller does.
  - { apiGroups: [''], resources: [pods], verbs: [list, create, delete] }
  - { apiGroups: [''], resources: [services], verbs: [list] }
  - { apiGroups: [''], resources: [persistentvolumeclaims], verbs: [get, create, patch, delete] }
  # Each Job gets its download ticket in a Secret.
  - { apiGroups: [''], resources: [secrets], verbs: [get, create, update, delete] }
  - { apiGroups: [''], resources: [events], verbs: [create] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [etcd-kloset-restore], verbs: [get, update, delete] }
  - { apiGroups: [kamaji.clastix.io], resources: [tenantcontrolplanes], verbs: [patch] }
  - { apiGroups: [hypershift.openshift.io], resources: [hostedclusters, hostedcontrolplanes], verbs: [get, patch] }
{{- range .Values.controller.restores.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-in-namespace
  namespace: {{ . }}
  labels:
    {{- include "etcd-kloset.labels" $ | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}-in-namespace }
subjects: [{{ toJson $account }}]
{{- end }}
---
# Bind this role to the people who may approve restores.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-approver
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
rules:
  - { apiGroups: [etcd-kloset.io], resources: [restoreruns], verbs: [get, list, watch, patch, approve] }
{{- if .Values.networkPolicy.enabled }}
---
# The Jobs of a RestoreRun download from the API. They have a ticket, and no API key.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-to-api
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "etcd-kloset.selector" . | nindent 6 }}
      app.kubernetes.io/component: api
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            {{- with .Values.controller.restores.namespaces }}
            matchExpressions: [{ key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }} }]
            {{- else }} {}
            {{- end }}
          podSelector: { matchLabels: { app.kubernetes.io/name: etcd-kloset-restore } }
      {{- include "etcd-kloset.ports" (list .Values.config.api.listen.port) | nindent 6 }}
{{- end }}
{{- end }}
