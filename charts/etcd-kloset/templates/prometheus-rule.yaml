{{- include "etcd-kloset.applyDefaults" . }}
{{- if .Values.prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "etcd-kloset.fullname" . }}
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
    {{- with .Values.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- .Files.Get "files/alerts.yaml" | replace "docs/runbook.md" (.Values.prometheusRule.runbookUrl | default "docs/runbook.md") | nindent 2 }}
{{- end }}
