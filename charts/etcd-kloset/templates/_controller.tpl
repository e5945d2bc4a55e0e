{{/* Not empty if the release's namespace has the owner key, so that the controller must get no access there. Restores need that key. */}}
{{- define "etcd-kloset.hasOwnerKey" -}}
{{- if or .Values.ownerKey.mountInApi .Values.drillWorker.enabled .Values.controller.restores.enabled }}true{{ end }}
{{- end }}

{{/*
RBAC cannot grant a permission in all namespaces but one. Without a list of namespaces, the controller therefore binds these
ClusterRoles to itself where it needs them. The result is JSON that maps each role to the namespace patterns that the policy allows.
*/}}
{{- define "etcd-kloset.onDemandRoles" -}}
{{- $name := include "etcd-kloset.fullname" . }}
{{- $controller := .Values.controller }}
{{- $backups := list }}
{{- $restores := list }}
{{- range $controller.config.rules }}
{{- $backups = concat $backups .namespaces }}
{{- if has (toString .allowRestores | lower) (list "true" "yes" "on" "1") }}{{ $restores = concat $restores .namespaces }}{{ end }}
{{- end }}
{{- $roles := dict }}
{{- if and (include "etcd-kloset.hasOwnerKey" .) (not $controller.secretNamespaces) }}
{{- $_ := set $roles (printf "%s-controller-reads-secrets" $name) $backups }}
{{- end }}
{{- if and $controller.restores.enabled (not $controller.restores.namespaces) }}
{{- $_ := set $roles (printf "%s-restores-in-namespace" $name) $restores }}
{{- end }}
{{- toJson $roles }}
{{- end }}

{{/* A ValidatingAdmissionPolicy `name` with the `resourceRules`, `variables` and `validations` in `spec`, for the controller's requests. */}}
{{- define "etcd-kloset.controllerPolicy" -}}
{{- $account := include "etcd-kloset.serviceAccountName" (dict "root" .root "service" "controller") }}
{{- $spec := fromYaml .spec }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ .name }}
  labels:
    {{- include "etcd-kloset.labels" .root | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints: { resourceRules: {{ toJson $spec.resourceRules }} }
  matchConditions:
    - name: controller
      expression: request.userInfo.username == 'system:serviceaccount:{{ .root.Release.Namespace }}:{{ $account }}'
  {{- toYaml (omit $spec "resourceRules") | nindent 2 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ .name }}
  labels:
    {{- include "etcd-kloset.labels" .root | nindent 4 }}
spec: { policyName: {{ .name }}, validationActions: [Deny] }
{{- end }}

{{/* A wildcard matches neither the release's namespace nor Kubernetes' own. */}}
{{- define "etcd-kloset.roleBindingsPolicy" -}}
resourceRules:
  - { apiGroups: [rbac.authorization.k8s.io], apiVersions: ['*'], operations: [CREATE], resources: [rolebindings] }
validations:
  - message: the controller may bind its roles only to itself
    expression: >-
      object.roleRef.kind == 'ClusterRole' && object.?subjects.orValue([]).all(s, s.kind == 'User' && s.name == request.userInfo.username)
  - message: controller.rules does not allow this role in this namespace
    expression: >-
      request.namespace != '{{ .Release.Namespace }}' && (false
      {{- range $role, $patterns := include "etcd-kloset.onDemandRoles" . | fromJson }}
      || object.roleRef.name == '{{ $role }}'
      && request.namespace.matches('^({{ join "|" $patterns | replace "*" ".*" }})$')
      && (!request.namespace.startsWith('kube-') || request.namespace.matches('^({{ join "|" $patterns | replace "*" "_" }})$'))
      {{- end }})
{{- end }}

{{/* With access to its node or to a service account, a pod could read the owner key. */}}
{{- define "etcd-kloset.podsPolicy" -}}
resourceRules:
  - { apiGroups: [''], apiVersions: ['*'], operations: [CREATE], resources: [pods] }
  - { apiGroups: [batch], apiVersions: ['*'], operations: [CREATE], resources: [jobs] }
variables:
  - name: pod
    expression: "request.resource.resource == 'jobs' ? dyn(object).spec.template.spec : dyn(object).spec"
  # Planning tries a Job's pod as a dry run, and a webhook may add a sidecar to it.
  - name: isTrial
    expression: >-
      request.dryRun && request.resource.resource == 'pods' && object.metadata.?labels[?'etcd-kloset.io/restore-run'].hasValue()
validations:
  - message: the controller may not give a pod access to its node
    expression: >-
      variables.isTrial ||
      !variables.pod.?hostNetwork.orValue(false) && !variables.pod.?hostPID.orValue(false) && !variables.pod.?hostIPC.orValue(false)
      && [variables.pod.containers, variables.pod.?initContainers.orValue([])].all(list, list.all(c,
      !c.?securityContext.?privileged.orValue(false)
      && c.?securityContext.?procMount.orValue('Default') == 'Default'
      && c.?securityContext.?capabilities.?add.orValue([]).all(name, name in ['CHOWN', 'DAC_OVERRIDE'])))
      && variables.pod.?volumes.orValue([]).all(v, has(v.emptyDir) || has(v.persistentVolumeClaim) || has(v.secret)
      || has(v.configMap) || has(v.downwardAPI) || has(v.projected))
  - message: the controller may not give a pod a service account token
    expression: >-
      variables.isTrial ||
      !variables.pod.?automountServiceAccountToken.orValue(true)
      && variables.pod.?volumes.orValue([]).all(v, v.?projected.?sources.orValue([]).all(s, has(s.secret) || has(s.configMap) || has(s.downwardAPI)))
{{- end }}

{{/* Kubernetes would fill a Secret of another type with the token of any service account. */}}
{{- define "etcd-kloset.secretsPolicy" -}}
resourceRules:
  - { apiGroups: [''], apiVersions: ['*'], operations: [CREATE, UPDATE, DELETE], resources: [secrets] }
validations:
  - message: the controller may write only the Secrets of its Jobs
    expression: >-
      (object == null || object.type == 'Opaque') && (oldObject == null || request.namespace == '{{ .Release.Namespace }}'
      || oldObject.metadata.?labels[?'etcd-kloset.io/restore-run'].hasValue())
{{- end }}

{{/* Any other field of these resources could make their operator run a pod. */}}
{{- define "etcd-kloset.pausesPolicy" -}}
resourceRules:
  - { apiGroups: [kamaji.clastix.io], apiVersions: ['*'], operations: [UPDATE], resources: [tenantcontrolplanes] }
  - { apiGroups: [hypershift.openshift.io], apiVersions: ['*'], operations: [UPDATE], resources: [hostedclusters, hostedcontrolplanes] }
validations:
  - message: the controller may only pause and resume an operator
    expression: >-
      [[object.?spec.orValue({}), oldObject.?spec.orValue({})],
      [object.metadata.?annotations.orValue({}), oldObject.metadata.?annotations.orValue({})],
      [object.metadata.?labels.orValue({}), oldObject.metadata.?labels.orValue({})]].all(pair, pair.all(side, side.all(key,
      key in ['pausedUntil', 'kamaji.clastix.io/paused'] || key in pair[0] && key in pair[1] && pair[0][key] == pair[1][key])))
{{- end }}
