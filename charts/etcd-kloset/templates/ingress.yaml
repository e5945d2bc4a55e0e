{{- include "etcd-kloset.applyDefaults" . }}
{{- with .Values.ingress }}
{{- if .enabled }}
{{- range ternary list .hosts (not (empty .terminatesTlsElsewhere)) }}
{{- $names := list .host (regexReplaceAll "^[^.]+" .host "*") }}
{{- $hasTls := false }}
{{- range $.Values.ingress.tls }}
{{- if or (not .hosts) (has (first $names) .hosts) (has (last $names) .hosts) }}{{ $hasTls = true }}{{ end }}
{{- end }}
{{- if not $hasTls }}
{{- fail (printf "The Ingress would serve %s without TLS. List that host in ingress.tls. If a load balancer or an annotation provides TLS, set ingress.terminatesTlsElsewhere to true." .host) }}
{{- end }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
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
  {{- with .className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with .tls }}
  tls:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- range .hosts }}
    - host: {{ .host | quote }}
      http:
        paths:
          {{- range .paths | default (list (dict "path" "/")) }}
          - path: {{ .path }}
            pathType: {{ .pathType | default "Prefix" }}
            backend: { service: { name: {{ include "etcd-kloset.fullname" $ }}-api, port: { name: http } } }
          {{- end }}
    {{- end }}
{{- end }}
{{- end }}
