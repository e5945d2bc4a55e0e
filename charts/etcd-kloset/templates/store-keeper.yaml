{{- include "etcd-kloset.applyDefaults" . }}
{{- if and .Values.maintenance.enabled (not .Values.allInOne.enabled) }}
# Applies retention, prunes and checks the stores. It has only the maintenance key.
{{ include "etcd-kloset.deployment" (dict "root" . "service" "store-keeper" "values" .Values.maintenance) | trim }}
{{- include "etcd-kloset.serviceAccount" (dict "root" . "service" "store-keeper") }}
{{- end }}
