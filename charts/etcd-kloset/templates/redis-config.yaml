{{- include "etcd-kloset.applyDefaults" . }}
{{- if .Values.redis.enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "etcd-kloset.fullname" . }}-redis-config
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
data:
  redis.conf: |
    {{- include "etcd-kloset.redisConfig" . | nindent 4 }}
{{- end }}
