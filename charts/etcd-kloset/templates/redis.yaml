{{- include "etcd-kloset.applyDefaults" . }}
{{- if .Values.redis.enabled }}
{{- $isPersistent := .Values.redis.persistence.enabled }}
{{- $own := .Values.redis }}
{{- $name := printf "%s-redis" (include "etcd-kloset.fullname" .) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels:
    {{- include "etcd-kloset.redisSelector" . | nindent 4 }}
    {{- include "etcd-kloset.releaseLabels" . | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "etcd-kloset.redisSelector" . | nindent 4 }}
    {{- include "etcd-kloset.releaseLabels" . | nindent 4 }}
spec:
  clusterIP: None
  selector:
    {{- include "etcd-kloset.redisSelector" . | nindent 4 }}
  ports:
    - { name: redis, port: 6379, targetPort: redis }
---
apiVersion: apps/v1
{{- /* The claim templates of a StatefulSet are immutable. Changing the kind lets an upgrade turn persistence on or off. */}}
kind: {{ $isPersistent | ternary "StatefulSet" "Deployment" }}
metadata:
  name: {{ $name }}
  labels:
    {{- include "etcd-kloset.redisSelector" . | nindent 4 }}
    {{- include "etcd-kloset.releaseLabels" . | nindent 4 }}
spec:
  {{- if $isPersistent }}
  serviceName: {{ $name }}
  {{- else }}
  strategy: { type: Recreate }
  {{- end }}
  replicas: 1
  selector:
    matchLabels:
      {{- include "etcd-kloset.redisSelector" . | nindent 6 }}
  template:
    metadata:
      annotations:
        checksum/config: {{ include "etcd-kloset.redisConfig" . | sha256sum }}
        {{- with merge dict ($own.podAnnotations | default dict) .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      labels:
        {{- include "etcd-kloset.redisSelector" . | nindent 8 }}
        {{- with merge dict ($own.podLabels | default dict) .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      {{- include "etcd-kloset.podSettings" (dict "root" . "service" "redis" "values" $own) | nindent 6 }}
      containers:
        - name: redis
          image: {{ include "etcd-kloset.inRegistry" (list . $own.image) }}
          command: [redis-server, /etc/redis/redis.conf]
          ports:
            - { name: redis, containerPort: 6379 }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # Redis listens while it loads its log, and the services retry until it has finished.
          startupProbe:
            tcpSocket: { port: redis }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            tcpSocket: { port: redis }
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            tcpSocket: { port: redis }
            periodSeconds: 5
          # The memory limit is twice maxmemory, because Redis forks while it rewrites its log.
          resources:
            {{- include "etcd-kloset.redisResources" . | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/redis, readOnly: true }
            - { name: users, mountPath: /etc/redis-users, readOnly: true }
      volumes:
        - { name: config, configMap: { name: {{ $name }}-config } }
        - name: users
          secret:
            secretName: {{ .Values.redis.existingSecret }}
            defaultMode: 288
            items: [{ key: users.acl, path: users.acl }]
  {{- if not $isPersistent }}
        - { name: data, emptyDir: {} }
  {{- else }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.redis.persistence.storageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.redis.persistence.size }} } }
  {{- end }}
{{- end }}
