{{- define "etcd-kloset.setupPod" -}}
{{- $all := .root.Values }}
{{- $fullname := include "etcd-kloset.fullname" .root }}
{{- $needsStoreCredentials := include "etcd-kloset.needsStoreCredentials" . -}}
metadata:
  annotations:
    checksum/config: {{ toYaml $all.config | sha256sum }}
    {{- with $all.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  labels:
    {{- include "etcd-kloset.selector" .root | nindent 4 }}
    app.kubernetes.io/component: setup
    {{- with $all.podLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  restartPolicy: OnFailure
  serviceAccountName: {{ include "etcd-kloset.serviceAccountName" . }}
  automountServiceAccountToken: true
  {{- include "etcd-kloset.podSettings" . | nindent 2 }}
  containers:
    - name: setup
      {{- include "etcd-kloset.image" . | nindent 6 }}
      args:
        - installer
        - setup
        - --store={{ $all.setup.store }}
        {{- range regexFindAll "\\S+" (include "etcd-kloset.recipients" .root) -1 }}
        - --recipient={{ . }}
        {{- end }}
        {{- if $all.redis.enabled }}
        - --redis-address={{ $fullname }}-redis:6379
        - --redis-secret={{ $all.redis.existingSecret }}
        {{- end }}
        - --api-keys-secret={{ $all.apiKeys.existingSecret }}
        - --definitions-secret={{ $all.definitions.existingSecret }}
        - --writer-secret={{ $all.writerKey.existingSecret }}
        - --keeper-secret={{ $all.maintenanceKey.existingSecret }}
        - --journal-secret={{ $fullname }}-setup-journal
      {{- with include "etcd-kloset.optionalEnv" . }}
      env:
        {{- . | nindent 8 }}
      {{- end }}
      terminationMessagePolicy: FallbackToLogsOnError
      securityContext:
        {{- toYaml $all.securityContext | nindent 8 }}
      resources:
        requests: { cpu: 50m, memory: 64Mi, ephemeral-storage: 16Mi }
        limits: { memory: 512Mi, ephemeral-storage: 64Mi }
      volumeMounts:
        - { name: config, mountPath: /etc/etcd-kloset/etcd-kloset.yaml, subPath: etcd-kloset.yaml, readOnly: true }
        {{- if $all.persistence.enabled }}
        - { name: store, mountPath: /var/lib/etcd-kloset }
        {{- end }}
        {{- if $needsStoreCredentials }}
        - { name: remote-stores, mountPath: /etc/etcd-kloset/stores, readOnly: true }
        {{- end }}
        {{- with concat (include "etcd-kloset.trustedCaMounts" .root | fromYamlArray) $all.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - { name: config, configMap: { name: {{ $fullname }}-config } }
    {{- if $all.persistence.enabled }}
    - { name: store, persistentVolumeClaim: { claimName: {{ include "etcd-kloset.claimName" .root }} } }
    {{- end }}
    {{- if $needsStoreCredentials }}
    - { name: remote-stores, secret: { secretName: {{ $all.remoteStores.existingSecret }}, defaultMode: 288, optional: true } }
    {{- end }}
    {{- with concat (include "etcd-kloset.trustedCaVolumes" .root | fromYamlArray) $all.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
