{{/* Names, labels and small helpers. Objects are named FULLNAME-PART. */}}

{{- define "etcd-kloset.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "etcd-kloset.fullname" -}}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride | trunc 40 | trimSuffix "-" }}
{{- else if contains (include "etcd-kloset.name" .) .Release.Name }}
{{- .Release.Name | trunc 40 | trimSuffix "-" }}
{{- else }}
{{- printf "%s-%s" .Release.Name (include "etcd-kloset.name" .) | trunc 40 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{/* Selects the pods of all services. */}}
{{- define "etcd-kloset.selector" -}}
app.kubernetes.io/name: {{ include "etcd-kloset.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* The labels that all objects of the release share. */}}
{{- define "etcd-kloset.labels" -}}
{{ include "etcd-kloset.selector" . }}
{{ include "etcd-kloset.releaseLabels" . }}
{{- end }}

{{- define "etcd-kloset.releaseLabels" -}}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "etcd-kloset.serviceAccountName" -}}
{{- with .root.Values.serviceAccount }}
{{- .name | default (.create | ternary (printf "%s-%s" (include "etcd-kloset.fullname" $.root) $.service) "default") }}
{{- end }}
{{- end }}

{{/* Not empty if the configuration has a store of this `kind`: `s3` (which includes Azure), `sftp` or `local`. */}}
{{- define "etcd-kloset.hasStore" -}}
{{- $kind := .kind }}
{{- range .root.Values.config.stores }}
{{- $scheme := regexFind "^(s3|azblob|sftp):" .url | trimSuffix ":" | replace "azblob" "s3" }}
{{- if eq $kind ($scheme | default "local") }}true{{ end }}
{{- end }}
{{- end }}

{{/* Not empty if only one node can mount the store volume, so that all pods must run there. */}}
{{- define "etcd-kloset.isOnOneNode" -}}
{{- with .Values.persistence }}{{ if and .enabled (not (has "ReadWriteMany" .accessModes)) }}true{{ end }}{{ end }}
{{- end }}

{{/* A network policy `name` with the egress `rules`, for the pods that connect to stores. */}}
{{- define "etcd-kloset.storeEgressPolicy" -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "etcd-kloset.fullname" .root }}-{{ .name }}
  labels:
    {{- include "etcd-kloset.labels" .root | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "etcd-kloset.selector" .root | nindent 6 }}
    matchExpressions:
      - { key: app.kubernetes.io/component, operator: In, values: [api, snapshot-worker, storage-writer, store-keeper, drill-worker, follower{{ if .root.Values.setup.recipient }}, setup{{ end }}] }
  policyTypes: [Egress]
  egress:
    {{- toYaml .rules | nindent 4 }}
{{- end }}

{{/*
Network policies that let the pods of `service` call the API. `moreEgress` lists further egress rules for those pods.
*/}}
{{- define "etcd-kloset.apiClientPolicies" -}}
{{- $name := printf "%s-%s" (include "etcd-kloset.fullname" .root) .service }}
{{- $ports := include "etcd-kloset.ports" (list .root.Values.config.api.listen.port) -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "etcd-kloset.labels" .root | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "etcd-kloset.selector" .root | nindent 6 }}
      app.kubernetes.io/component: {{ .service }}
  policyTypes: [Egress]
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "etcd-kloset.selector" .root | nindent 14 }}
              app.kubernetes.io/component: api
      {{- $ports | nindent 6 }}
    {{- with .moreEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-to-api
  labels:
    {{- include "etcd-kloset.labels" .root | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "etcd-kloset.selector" .root | nindent 6 }}
      app.kubernetes.io/component: api
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "etcd-kloset.selector" .root | nindent 14 }}
              app.kubernetes.io/component: {{ .service }}
      {{- $ports | nindent 6 }}
{{- end }}

{{/* The port of a URL or of HOST:PORT. Without one, the default port of the scheme, or nothing. */}}
{{- define "etcd-kloset.urlPort" -}}
{{- $authority := regexReplaceAll "^[a-z]+://" . "" | regexFind "^[^/?&#]*" }}
{{- $defaults := dict "http://" "80" "https://" "443" "sftp://" "22" "smtp://" "587" "smtps://" "465" }}
{{- regexFind ":[0-9]+$" $authority | trimPrefix ":" | default (get $defaults (regexFind "^[a-z]+://" .)) }}
{{- end }}

{{/* How long an API pod keeps running after its termination has begun. */}}
{{- define "etcd-kloset.preStopSeconds" -}}
10
{{- end }}

{{/* The `ports` of a network policy rule: the given `ports`, and those of `urls`. */}}
{{- define "etcd-kloset.portsWithUrls" -}}
{{- $ports := list }}
{{- range .ports }}{{ $ports = append $ports (int .) }}{{ end }}
{{- range .urls }}{{ with include "etcd-kloset.urlPort" . }}{{ $ports = append $ports (int .) }}{{ end }}{{ end }}
{{- include "etcd-kloset.ports" (uniq $ports) }}
{{- end }}

{{- define "etcd-kloset.claimName" -}}
{{- .Values.persistence.existingClaim | default (printf "%s-store" (include "etcd-kloset.fullname" .)) }}
{{- end }}

{{/* The `ports` of a network policy rule, from a list of TCP ports. */}}
{{- define "etcd-kloset.ports" -}}
ports:
  {{- range . }}
  - { protocol: TCP, port: {{ . }} }
  {{- end }}
{{- end }}

{{/* The workers that can be autoscaled, each with its key in the values. */}}
{{- define "etcd-kloset.workers" -}}
snapshot-worker: snapshotWorker
chunk-worker: chunkWorker
storage-writer: storageWriter
{{- end }}

{{- define "etcd-kloset.scalingBehavior" -}}
scaleUp: { stabilizationWindowSeconds: 0 }
# Scale down slowly, because a stopping worker requeues the jobs that it cannot finish in time.
scaleDown:
  stabilizationWindowSeconds: {{ .scaleDownSeconds }}
  policies: [{ type: Pods, value: 1, periodSeconds: 60 }]
{{- end }}

{{/* Redis has its own name label, so that the services' policies and monitors do not select it. */}}
{{- define "etcd-kloset.redisSelector" -}}
app.kubernetes.io/name: redis
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/component: redis
{{- end }}

{{/* The controller's configuration file. It contains no stores, clusters or keys. */}}
{{- define "etcd-kloset.controllerConfig" -}}
{{- $controller := deepCopy (omit .Values.controller.config "apiUrl") }}
{{- if .Values.controller.restores.enabled }}
{{- /* Of the per-service images, only that of the drill worker contains etcdutl. */}}
{{- $image := (include "etcd-kloset.image" (dict "root" . "service" "drill-worker") | fromYaml).image }}
{{- $fromAnywhere := printf "https://%s-api.%s.svc:%v" (include "etcd-kloset.fullname" .) .Release.Namespace .Values.service.port }}
{{- $_ := set $controller "restores" (merge (dict "enabled" true) ($controller.restores | default dict) (dict "image" $image "apiUrl" $fromAnywhere)) }}
{{- end }}
{{- with include "etcd-kloset.onDemandRoles" . | fromJson }}{{ $_ := set $controller "bindRoles" (keys . | sortAlpha) }}{{ end }}
{{- toYaml (dict "controller" $controller "ops" .Values.config.ops "log" (.Values.config.log | default dict)) }}
{{- end }}

{{/* The resources that the controller must list for each `discover` kind. */}}
{{- define "etcd-kloset.discovered" -}}
kamaji: { apiGroups: [kamaji.clastix.io], resources: [datastores] }
hypershift: { apiGroups: [hypershift.openshift.io], resources: [hostedcontrolplanes] }
etcd-druid: { apiGroups: [druid.gardener.cloud], resources: [etcds] }
k0smotron: { apiGroups: [apps], resources: [statefulsets] }
vcluster: { apiGroups: [apps], resources: [statefulsets] }
etcd-operator: { apiGroups: [operator.etcd.io], resources: [etcdclusters] }
cozystack-etcd-operator: { apiGroups: [etcd-operator.cozystack.io], resources: [etcdclusters] }
aenix-etcd-operator: { apiGroups: [etcd.aenix.io], resources: [etcdclusters] }
statefulset: { apiGroups: [apps], resources: [statefulsets] }
{{- end }}

{{/* The annotations of an object that must outlive the release. Argo CD ignores Helm's annotation when it prunes. */}}
{{- define "etcd-kloset.keepAnnotations" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
{{- end }}
