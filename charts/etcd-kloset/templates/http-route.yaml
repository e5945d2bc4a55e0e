{{- include "etcd-kloset.applyDefaults" . }}
{{- with .Values.httpRoute }}
{{- if .enabled }}
{{- $url := urlParse ($.Values.config.api.publicUrl | default "") }}
{{- $path := trimSuffix "/" $url.path }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ include "etcd-kloset.fullname" $ }}-api
  labels:
    {{- include "etcd-kloset.labels" $ | nindent 4 }}
    app.kubernetes.io/component: api
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  parentRefs:
    {{- /* An entry that names no listener would attach the route to all of them, including one for plain HTTP. */}}
    {{- range .parentRefs }}
    {{- $port := dict }}
    {{- if and (eq $url.scheme "https") (not .sectionName) (not .port) }}
    {{- $port = dict "port" (regexFind ":[0-9]+$" $url.host | trimPrefix ":" | default 443 | int) }}
    {{- end }}
    - {{ toJson (merge $port .) }}
    {{- end }}
  {{- /* Gateway API accepts no IP address as a host name. */}}
  {{- if not (regexMatch "^[0-9.]+$|:" $url.hostname) }}
  hostnames: [{{ lower $url.hostname | quote }}]
  {{- end }}
  rules:
    - matches: [{ path: { type: PathPrefix, value: {{ $path | default "/" | quote }} } }]
      {{- if $path }}
      filters: [{ type: URLRewrite, urlRewrite: { path: { type: ReplacePrefixMatch, replacePrefixMatch: / } } }]
      {{- end }}
      {{- with .timeouts }}
      timeouts:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      backendRefs: [{ name: {{ include "etcd-kloset.fullname" $ }}-api, port: {{ $.Values.service.port }} }]
{{- end }}
{{- end }}
