{{- include "etcd-kloset.applyDefaults" . }}
{{- if .Values.networkPolicy.enabled }}
{{- $name := include "etcd-kloset.fullname" . }}
{{- $ours := include "etcd-kloset.selector" . | fromYaml }}
{{- $all := .Values.networkPolicy.wholeNamespace | ternary dict (dict "matchLabels" $ours) }}
{{- $withOurLabels := toYaml (dict "matchLabels" $ours) }}
{{- $api := printf "%s\n  app.kubernetes.io/component: api" $withOurLabels }}
{{- $etcdReaders := printf "%s\nmatchExpressions:\n  - { key: app.kubernetes.io/component, operator: In, values: [snapshot-worker, follower, api] }" $withOurLabels }}
# All traffic is denied unless a policy below allows it. Add `to` to the egress rules where you know the addresses.
#
# A store on a volume needs no policy, because the node mounts it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-default-deny
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
spec:
  podSelector: {{ toJson $all }}
  policyTypes: [Ingress, Egress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-names
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
spec:
  podSelector: {{ toJson $all }}
  policyTypes: [Egress]
  egress:
    - ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
        # OpenShift's DNS pods listen on port 5353.
        - { protocol: UDP, port: 5353 }
        - { protocol: TCP, port: 5353 }
      {{- with .Values.networkPolicy.dns }}
      to:
        {{- toYaml . | nindent 8 }}
      {{- end }}
---
# Every service connects to Redis.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-to-redis
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- toYaml $ours | nindent 6 }}
  policyTypes: [Egress]
  egress:
    - ports:
        - { protocol: TCP, port: {{ .Values.redis.enabled | ternary 6379 .Values.redis.port }} }
        {{- if not .Values.redis.enabled }}
        # The usual port of Redis Sentinel.
        - { protocol: TCP, port: 26379 }
        {{- end }}
        {{- if eq (int .Values.redis.port) 10000 }}
        # Azure Managed Redis redirects clients to its nodes on these ports.
        - { protocol: TCP, port: 8500, endPort: 8599 }
        {{- end }}
    {{- with .Values.networkPolicy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
---
# The snapshot worker and the follower read etcd; the API probes its members (POST /v1/clusters/{cluster}/probe).
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-to-etcd
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
spec:
  podSelector:
    {{- $etcdReaders | nindent 4 }}
  policyTypes: [Egress]
  egress:
    {{- $endpoints := list }}
    {{- range .Values.config.clusters }}
    {{- range .endpoints }}{{ if regexMatch ":[0-9]+/?$" . }}{{ $endpoints = append $endpoints . }}{{ end }}{{ end }}
    {{- end }}
    - {{ include "etcd-kloset.portsWithUrls" (dict "ports" .Values.networkPolicy.etcdPorts "urls" $endpoints) | indent 6 | trim }}
---
# They reach a joined cluster through the replica of the API that holds the connection of its join job.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-to-relay
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
spec:
  podSelector:
    {{- $etcdReaders | nindent 4 }}
  policyTypes: [Egress]
  egress:
    - to:
        - podSelector:
            {{- $api | nindent 12 }}
      ports: [{ protocol: TCP, port: {{ .Values.config.api.listen.port }} }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-relay
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
spec:
  podSelector:
    {{- $api | nindent 4 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            {{- $etcdReaders | nindent 12 }}
      ports: [{ protocol: TCP, port: {{ .Values.config.api.listen.port }} }]
---
# The API may reach webhooks and OpenID Connect on the public internet. A private receiver needs its own rule and allowPrivate.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-to-webhooks
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
spec:
  podSelector:
    {{- $api | nindent 4 }}
  policyTypes: [Egress]
  egress:
    - to:
        - ipBlock:
            cidr: 0.0.0.0/0
            except: [10.0.0.0/8, 100.64.0.0/10, 127.0.0.0/8, 169.254.0.0/16, 172.16.0.0/12, 192.168.0.0/16]
        - ipBlock: { cidr: '2000::/3' }
      {{- $urls := list }}
      {{- range .Values.config.webhooks }}{{ $urls = append $urls (.url | default "") }}{{ end }}
      {{- include "etcd-kloset.portsWithUrls" (dict "ports" .Values.networkPolicy.webhookPorts "urls" $urls) | nindent 6 }}
{{- with .Values.proxy.url }}
---
# The pods that reach stores or send notifications may connect to the proxy.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-to-proxy
  labels:
    {{- include "etcd-kloset.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- toYaml $ours | nindent 6 }}
    matchExpressions:
      - { key: app.kubernetes.io/component, operator: NotIn, values: [chunk-worker, controller, redis] }
  policyTypes: [Egress]
  egress:
    - ports:
        - { protocol: TCP, port: {{ regexFind ":[0-9]+$" (trimSuffix "/" .) | trimPrefix ":" | default (hasPrefix "https:" . | ternary 443 80) }} }
{{- end }}
{{- with .Values.networkPolicy.collector }}
---
# Services may send traces and metrics to an OTLP collector.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-to-collector
  labels:
    {{- include "etcd-kloset.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- toYaml $ours | nindent 6 }}
  policyTypes: [Egress]
  egress:
    - to:
        {{- toYaml . | nindent 8 }}
      ports: [{ protocol: TCP, port: 4318 }]
{{- end }}
{{- with .Values.networkPolicy.monitoring }}
---
# Monitoring may read the health and metrics endpoints, which need no API key. Policies do not affect the kubelet's probes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-from-monitoring
  labels:
    {{- include "etcd-kloset.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- toYaml $ours | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        {{- toYaml . | nindent 8 }}
      ports: [{ protocol: TCP, port: {{ $.Values.config.ops.port }} }]
{{- end }}
{{- $labelledNamespaces := dict "namespaceSelector" (dict "matchLabels" (dict "etcd-kloset/uses-api" "true")) }}
{{- $hasApiUsers := hasKey .Values.networkPolicy "apiUsers" }}
{{- with $hasApiUsers | ternary .Values.networkPolicy.apiUsers (list $labelledNamespaces) }}
---
{{- /* No peer matches the traffic of Cilium's gateway, which has an identity of its own. Only a rule without `from` admits it. */}}
{{- $admitsAll := and (not $hasApiUsers) (or $.Values.httpRoute.enabled $.Values.ingress.enabled) }}
{{- if $admitsAll }}
# The API is published, and checks the key of each request, so any peer may call it.
{{- else }}
# These peers may call the API. A gateway or an ingress controller must be one of them.
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-to-api
  labels:
    {{- include "etcd-kloset.labels" $ | nindent 4 }}
spec:
  podSelector:
    {{- $api | nindent 4 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ protocol: TCP, port: {{ $.Values.config.api.listen.port }} }]
      {{- if not $admitsAll }}
      from:
        {{- prepend . $labelledNamespaces | uniq | toYaml | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
