{{- include "etcd-kloset.applyDefaults" . }}
{{- if .Values.controller.enabled }}
{{- /* Uninstalling keeps the CRDs, because deleting a CRD deletes all of its resources. */}}
{{- range $at, $definition := regexSplit "(?m)^---$" (.Files.Get "files/custom-resources.yaml") -1 }}
---
{{ $made := fromYaml $definition }}
{{- $_ := set $made.metadata "annotations" (include "etcd-kloset.keepAnnotations" $ | fromYaml) }}
{{- with $.Values.commonLabels }}{{ $_ := set $made.metadata "labels" . }}{{ end }}
{{- toYaml $made }}
{{- end }}
{{- end }}
