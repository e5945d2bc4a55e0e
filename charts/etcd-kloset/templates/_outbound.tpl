{{/* The proxy and the private CA. Each template takes the root, and returns a YAML list. */}}

{{- define "etcd-kloset.outboundEnv" -}}
{{- $proxy := .Values.proxy }}
{{- if and $proxy.existingSecret (not $proxy.url) }}
{{- fail "proxy.existingSecret also needs proxy.url, without the password, so that the network policies allow its port." }}
{{- end }}
{{- if $proxy.url }}
{{- range list "HTTPS_PROXY" "HTTP_PROXY" }}
- name: {{ . }}
  {{- if $proxy.existingSecret }}
  valueFrom: { secretKeyRef: { name: {{ $proxy.existingSecret | quote }}, key: url } }
  {{- else }}
  value: {{ $proxy.url | quote }}
  {{- end }}
{{- end }}
- { name: NO_PROXY, value: {{ concat (list ".svc" ".cluster.local") ($proxy.noProxy | default list) | join "," | quote }} }
{{- end }}
{{- if .Values.trustedCA.configMap }}
- { name: SSL_CERT_FILE, value: /etc/etcd-kloset/trusted-ca/{{ .Values.trustedCA.key | default "ca.crt" }} }
{{- end }}
{{- end }}

{{- define "etcd-kloset.trustedCaMounts" -}}
{{- if .Values.trustedCA.configMap }}
- { name: trusted-ca, mountPath: /etc/etcd-kloset/trusted-ca, readOnly: true }
{{- end }}
{{- end }}

{{- define "etcd-kloset.trustedCaVolumes" -}}
{{- with .Values.trustedCA.configMap }}
- { name: trusted-ca, configMap: { name: {{ . | quote }} } }
{{- end }}
{{- end }}
