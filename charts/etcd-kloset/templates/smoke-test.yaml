{{- include "etcd-kloset.applyDefaults" . }}
{{- /* `helm test` needs the admin key, which is in the cluster only if the setup job created it. */}}
{{- if .Values.setup.recipient }}
{{- $fullname := include "etcd-kloset.fullname" . }}
{{- $context := dict "root" . "service" "smoke-test" "values" dict }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $fullname }}-smoke-test
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
    app.kubernetes.io/component: smoke-test
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "etcd-kloset.podSettings" $context | nindent 2 }}
  containers:
    - name: smoke-test
      {{- include "etcd-kloset.image" $context | nindent 6 }}
      args:
        - installer
        - smoke-test
        {{- /* Helm finishes an upgrade while the old all-in-one pod is in its preStop hook. That pod would run the test's backup with the old values. */}}
        - --delay={{ add (include "etcd-kloset.preStopSeconds" .) 2 }}
        {{- range $cluster, $_ := .Values.config.clusters }}
        - {{ printf "--cluster=%s" $cluster | quote }}
        {{- end }}
        {{- range .Values.config.webhooks }}
        - --webhook={{ .name }}
        {{- end }}
      env:
        - { name: API_URL, value: {{ include "etcd-kloset.apiUrl" . | quote }} }
        - name: API_PUBLIC_KEY
          valueFrom: { secretKeyRef: { name: {{ .Values.definitions.existingSecret }}, key: signing.key.pub } }
        - name: API_KEY
          valueFrom: { secretKeyRef: { name: {{ .Values.apiKeys.existingSecret }}, key: admin-key } }
      securityContext:
        {{- toYaml .Values.securityContext | nindent 8 }}
      resources:
        requests: { cpu: 10m, memory: 96Mi, ephemeral-storage: 16Mi }
        limits: { memory: 512Mi, ephemeral-storage: 64Mi }
{{- if .Values.networkPolicy.enabled }}
---
{{ include "etcd-kloset.apiClientPolicies" (dict "root" . "service" "smoke-test" "moreEgress" list) }}
{{- end }}
{{- end }}
