{{/* Parts that the pods of the services, the setup job and the test share. Each takes `root`, `service` and the service's `values`. */}}

{{/* Not empty on OpenShift, which gives each namespace a range of user ids and rejects pods that ask for others. */}}
{{- define "etcd-kloset.assignsUserIds" -}}
{{- $mode := dig "compatibility" "openshift" "adaptSecurityContext" "auto" (.Values.global | default dict) }}
{{- if or (eq $mode "force") (and (eq $mode "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1")) }}true{{ end }}
{{- end }}

{{- define "etcd-kloset.podSettings" -}}
{{- $all := .root.Values }}
{{- $own := .values }}
{{- $isOnOneNode := and (ne .service "redis") (include "etcd-kloset.isOnOneNode" .root) -}}
enableServiceLinks: false
{{- with include "etcd-kloset.pullSecrets" .root }}
{{ . }}
{{- end }}
{{- with $own.priorityClassName | default $all.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- $security := $own.podSecurityContext | default $all.podSecurityContext | default dict }}
{{- if include "etcd-kloset.assignsUserIds" .root }}{{ $security = omit $security "runAsUser" "runAsGroup" "fsGroup" }}{{ end }}
securityContext:
  {{- toYaml $security | nindent 2 }}
{{- with $own.nodeSelector | default $all.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $own.tolerations | default $all.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- $affinity := deepCopy ($own.affinity | default $all.affinity) }}
{{- if $isOnOneNode }}
{{- $together := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (fromYaml (include "etcd-kloset.selector" .root))) }}
{{- $affinity = merge $affinity (dict "podAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" (list $together))) }}
# Only one node can mount a ReadWriteOnce volume, so all pods run on the same node.
{{- end }}
{{- with $affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* List items for the variables that depend on `setup`, `proxy` and `trustedCA`, followed by the user's own. */}}
{{- define "etcd-kloset.optionalEnv" -}}
{{- $all := .root.Values }}
{{- $env := concat $all.extraEnv (.values.extraEnv | default list) }}
{{- $names := list }}
{{- range $env }}{{ $names = append $names .name }}{{ end }}
{{- /* The controller connects only to API servers, and the network policies keep it from the proxy. */}}
{{- $skipped := ternary (list "HTTPS_PROXY" "HTTP_PROXY" "NO_PROXY") list (eq (toString .service) "controller") }}
{{- range include "etcd-kloset.outboundEnv" .root | fromYamlArray }}
{{- if not (has .name (concat $names $skipped)) }}{{ $env = prepend $env . }}{{ end }}
{{- end }}
{{- if and $all.setup.recipient (include "etcd-kloset.needsStoreCredentials" .) (not (has "AWS_SHARED_CREDENTIALS_FILE" $names)) }}
{{- $env = prepend $env (dict "name" "AWS_SHARED_CREDENTIALS_FILE" "value" "/etc/etcd-kloset/stores/aws") }}
{{- end }}
{{- with $env }}{{ toYaml . }}{{ end }}
{{- end }}

{{- define "etcd-kloset.needsStoreCredentials" -}}
{{- if not (has .service (list "chunk-worker" "controller")) }}
{{- include "etcd-kloset.hasStore" (dict "root" .root "kind" "s3") }}{{ include "etcd-kloset.hasStore" (dict "root" .root "kind" "sftp") }}
{{- end }}
{{- end }}

{{/* The service account of a service. It is not rendered if the user names one account for all pods. */}}
{{- define "etcd-kloset.serviceAccount" -}}
{{- if and .root.Values.serviceAccount.create (not .root.Values.serviceAccount.name) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "etcd-kloset.serviceAccountName" . }}
  labels:
    {{- include "etcd-kloset.labels" .root | nindent 4 }}
  {{- with .root.Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- end }}
