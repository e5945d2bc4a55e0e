{{/* TLS between the API and the chart's own clients. The API certifies itself with its signing key, so no certificate is stored or renewed. */}}

{{/* The address of the API's Service. Its one port accepts both TLS and the plain HTTP of a gateway. */}}
{{- define "etcd-kloset.apiUrl" -}}
https://{{ include "etcd-kloset.fullname" . }}-api:{{ .Values.service.port }}
{{- end }}

{{/* List items for the variables of the API and the controller. Unlike settings in a file, they outlast a user's own copy of it. */}}
{{- define "etcd-kloset.apiTlsEnv" -}}
{{- $all := .root.Values }}
{{- if eq .service "controller" -}}
- { name: ETCD_KLOSET_CONTROLLER_API_URL, value: {{ $all.controller.config.apiUrl | default (include "etcd-kloset.apiUrl" .root) | quote }} }
- { name: ETCD_KLOSET_CONTROLLER_API_PUBLIC_KEY_FILE, value: /etc/etcd-kloset/definitions/signing.key.pub }
{{- else if and (eq .service "api") (or $all.controller.enabled $all.setup.recipient) -}}
{{- $name := printf "%s-api" (include "etcd-kloset.fullname" .root) }}
{{- $qualified := printf "%s.%s.svc" $name .root.Release.Namespace }}
{{- $domain := $all.controller.config.clusterDomain | default "cluster.local" -}}
- { name: ETCD_KLOSET_API_TLS_SIGNING_KEY_FILE, value: /etc/etcd-kloset/definitions/signing.key }
- { name: ETCD_KLOSET_API_TLS_HOST_NAMES, value: '{{ $name }},{{ $qualified }},{{ $qualified }}.{{ $domain }}' }
{{- end }}
{{- end }}
