{{/*
The Deployment of the service `service` with its `values`. Each service mounts only the keys and credentials that it needs.
With `allInOne`, the API's Deployment runs all workers too, and mounts their keys as well.
*/}}
{{- define "etcd-kloset.deployment" -}}
{{- $root := .root }}
{{- $service := .service }}
{{- $all := .root.Values }}
{{- $own := .values }}
{{- $name := printf "%s-%s" (include "etcd-kloset.fullname" .root) .service }}
{{- $readsClusters := has .service (list "api" "snapshot-worker" "follower") }}
{{- $readsDefinitions := or $readsClusters (has .service (list "store-keeper" "controller")) }}
{{- $hasWriterKey := has .service (list "api" "snapshot-worker" "chunk-worker" "follower") }}
{{- $isController := eq .service "controller" }}
{{- $reachesStores := not (has .service (list "chunk-worker" "controller")) }}
{{- $needsStoreCredentials := include "etcd-kloset.needsStoreCredentials" . }}
{{- $isAllInOne := and $all.allInOne.enabled (eq .service "api") }}
{{- $hasMaintenanceKey := or (eq .service "store-keeper") (and $isAllInOne $all.maintenance.enabled) }}
{{- $hasOwnerKey := or (eq .service "drill-worker") (and $isAllInOne $all.drillWorker.enabled) (and (eq .service "api") $all.ownerKey.mountInApi) }}
{{- $redisTlsFiles := list }}
{{- range pick ($all.config.redis.tls | default dict) "caFile" "certFile" "keyFile" }}
{{- if eq (dir .) "/etc/etcd-kloset/redis" }}{{ $redisTlsFiles = append $redisTlsFiles (base .) }}{{ end }}
{{- end }}
{{- $folders := $readsClusters | ternary $all.clusterSecrets.folders dict }}
{{- $extraMounts := concat (include "etcd-kloset.trustedCaMounts" $root | fromYamlArray) $all.extraVolumeMounts ($own.extraVolumeMounts | default list) }}
{{- $notifies := and (eq $service "api") $all.config.webhooks }}
{{- range $extraMounts }}{{ if hasPrefix "/etc/etcd-kloset/webhooks" .mountPath }}{{ $notifies = false }}{{ end }}{{ end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels:
    {{- include "etcd-kloset.labels" $root | nindent 4 }}
    app.kubernetes.io/component: {{ $service }}
spec:
  {{- if not (and $all.autoscaling.enabled $own.autoscaling) }}
  replicas: {{ $own.replicaCount }}
  {{- end }}
  revisionHistoryLimit: 3
  strategy:
    type: RollingUpdate
  {{- if eq $service "api" }}
    # A new pod is ready before an old one stops.
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  {{- else }}
    # An old pod may stop first, so that a rollout also finishes on a full node. Its jobs are requeued.
    rollingUpdate: { maxSurge: 1, maxUnavailable: 1 }
  {{- end }}
  selector:
    matchLabels:
      {{- include "etcd-kloset.selector" $root | nindent 6 }}
      app.kubernetes.io/component: {{ $service }}
  template:
    metadata:
      annotations:
        # A configuration change restarts the pods.
        checksum/config: {{ $isController | ternary (include "etcd-kloset.controllerConfig" $root) (toYaml $all.config) | sha256sum }}
        {{- with compact (list (and $needsStoreCredentials $all.remoteStores.data) (and $notifies $all.webhookSecrets.data)) }}
        checksum/secrets: {{ toJson . | sha256sum }}
        {{- end }}
        {{- with merge dict ($own.podAnnotations | default dict) $all.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      labels:
        {{- include "etcd-kloset.selector" $root | nindent 8 }}
        app.kubernetes.io/component: {{ $service }}
        {{- with merge dict ($own.podLabels | default dict) $all.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "etcd-kloset.serviceAccountName" . }}
      automountServiceAccountToken: {{ $isController }}
      # Longer than {{ ternary "preStop plus limits.drain" "limits.drain" (eq $service "api") }}, so that running work is finished or requeued before the pod is killed.
      terminationGracePeriodSeconds: {{ $all.terminationGracePeriodSeconds }}
      {{- include "etcd-kloset.podSettings" . | nindent 6 }}
      {{- if not (include "etcd-kloset.isOnOneNode" $root) }}
      {{- with $own.topologySpreadConstraints | default $all.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        {{- $selector := dict "matchLabels" (merge (dict "app.kubernetes.io/component" $service) (fromYaml (include "etcd-kloset.selector" $root))) }}
        - {{- toYaml (hasKey . "labelSelector" | ternary . (merge (dict "labelSelector" $selector) .)) | nindent 10 }}
        {{- end }}
      {{- end }}
      {{- end }}
      containers:
        - name: {{ $service }}
          {{- include "etcd-kloset.image" . | nindent 10 }}
          {{- if $isAllInOne }}
          args: [all-in-one, --state=/tmp/state]
          {{- else if $all.image.name }}
          args: [{{ $service }}]
          {{- end }}
          ports:
            {{- if eq $service "api" }}
            - { name: http, containerPort: {{ $all.config.api.listen.port }} }
            {{- end }}
            - { name: ops, containerPort: {{ $all.config.ops.port }} }
          env:
            {{- if not $isController }}
            - name: ADMIN_KEY_HASH
              valueFrom: { secretKeyRef: { name: {{ $all.apiKeys.existingSecret }}, key: admin-hash } }
            # The service enforces the spool's size limit itself, because the kubelet does not count unlinked files.
            - { name: ETCD_KLOSET_LIMITS_SPOOL_BYTES, value: {{ include "etcd-kloset.mebibytes" $own.spoolSize }}MiB }
            {{- end }}
            {{- with $own.concurrency }}
            # The default, one per CPU of the node, could exceed the memory limit. Each chunk needs about 150 MiB.
            - { name: ETCD_KLOSET_WORKERS_CHUNK_CONCURRENCY, value: {{ . | quote }} }
            {{- end }}
            {{- range compact (list (include "etcd-kloset.apiTlsEnv" .) (include "etcd-kloset.optionalEnv" .)) }}
            {{- . | nindent 12 }}
            {{- end }}
          securityContext:
            {{- toYaml ($own.securityContext | default $all.securityContext) | nindent 12 }}
          {{- if eq $service "api" }}
          # The Service still sends requests for a few seconds after termination begins, so SIGTERM is delayed. The built-in
          # sleep action would need Kubernetes 1.30.
          lifecycle: { preStop: { exec: { command: [sleep, '{{ include "etcd-kloset.preStopSeconds" . }}'] } } }
          {{- end }}
          # A service that waits for Redis is alive but not ready. /readyz shows what it waits for.
          startupProbe:
            httpGet: { path: /healthz, port: ops }
            {{- toYaml ($own.startupProbe | default $all.startupProbe) | nindent 12 }}
          livenessProbe:
            httpGet: { path: /healthz, port: ops }
            {{- toYaml ($own.livenessProbe | default $all.livenessProbe) | nindent 12 }}
          readinessProbe:
            httpGet: { path: /readyz, port: ops }
            {{- toYaml ($own.readinessProbe | default $all.readinessProbe) | nindent 12 }}
          # There is no CPU limit, because a throttled worker loses the locks of its jobs, which then run twice.
          resources:
            {{- include "etcd-kloset.resources" . | nindent 12 }}
          volumeMounts:
            {{- if and $all.persistence.enabled (not $isController) }}
            - { name: store, mountPath: /var/lib/etcd-kloset{{ if not $reachesStores }}, readOnly: true{{ end }} }
            {{- end }}
            - { name: config, mountPath: /etc/etcd-kloset/etcd-kloset.yaml, subPath: etcd-kloset.yaml, readOnly: true }
            {{- if $isController }}
            - { name: controller-key, mountPath: /etc/etcd-kloset/controller, readOnly: true }
            {{- else }}
            - { name: redis, mountPath: /etc/etcd-kloset/redis, readOnly: true }
            {{- end }}
            {{- if $hasWriterKey }}
            - { name: keys, mountPath: /etc/etcd-kloset/keys, readOnly: true }
            {{- end }}
            {{- if $hasMaintenanceKey }}
            - { name: keeper, mountPath: /etc/etcd-kloset/keeper, readOnly: true }
            {{- end }}
            {{- if $hasOwnerKey }}
            - { name: owner, mountPath: /etc/etcd-kloset/owner, readOnly: true }
            {{- end }}
            {{- if $readsDefinitions }}
            - { name: definitions, mountPath: /etc/etcd-kloset/definitions, readOnly: true }
            {{- end }}
            {{- if $readsClusters }}
            - { name: clusters, mountPath: {{ $all.config.secrets.folder }}, readOnly: true }
            {{- end }}
            {{- range $folder, $_ := $folders }}
            - { name: clusters-{{ $folder }}, mountPath: {{ $all.config.secrets.folder }}/{{ $folder }}, readOnly: true }
            {{- end }}
            {{- if $notifies }}
            - { name: webhook-secrets, mountPath: /etc/etcd-kloset/webhooks, readOnly: true }
            {{- end }}
            {{- if $needsStoreCredentials }}
            - { name: remote-stores, mountPath: /etc/etcd-kloset/stores, readOnly: true }
            {{- end }}
            {{- if not $isController }}
            - { name: spool, mountPath: /var/spool/etcd-kloset }
            {{- end }}
            {{- if $reachesStores }}
            - { name: cache, mountPath: /var/cache/etcd-kloset }
            {{- end }}
            - { name: tmp, mountPath: /tmp }
            {{- with $extraMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      # defaultMode 288 is octal 0440.
      volumes:
        {{- if and $all.persistence.enabled (not $isController) }}
        - name: store
          persistentVolumeClaim: { claimName: {{ include "etcd-kloset.claimName" $root }} }
        {{- end }}
        - { name: config, configMap: { name: {{ include "etcd-kloset.fullname" $root }}-{{ if $isController }}controller-{{ end }}config } }
        {{- if $isController }}
        - { name: controller-key, secret: { secretName: {{ $all.controllerKey.existingSecret }}, defaultMode: 288 } }
        {{- else }}
        - name: redis
          secret: { secretName: {{ $all.redis.existingSecret }}, defaultMode: 288, items: [{ key: url, path: url }{{ range $redisTlsFiles }}, { key: {{ . }}, path: {{ . }} }{{ end }}] }
        {{- end }}
        {{- if $hasWriterKey }}
        - { name: keys, secret: { secretName: {{ $all.writerKey.existingSecret }}, defaultMode: 288 } }
        {{- end }}
        {{- if $hasMaintenanceKey }}
        - { name: keeper, secret: { secretName: {{ $all.maintenanceKey.existingSecret }}, defaultMode: 288 } }
        {{- end }}
        {{- if $hasOwnerKey }}
        - { name: owner, secret: { secretName: {{ $all.ownerKey.existingSecret }}, defaultMode: 288 } }
        {{- end }}
        {{- if eq $service "api" }}
        # Only the API gets the private key that signs cluster definitions.
        - name: definitions
          secret: { secretName: {{ $all.definitions.existingSecret }}, defaultMode: 288, optional: {{ empty $all.setup.recipient }} }
        {{- else if $readsDefinitions }}
        {{- /* Services that connect to etcd also get the credentials key, if one is configured. */}}
        # This service gets only the public key, to verify {{ $isController | ternary "the API's certificate" "cluster definitions" }}.
        - name: definitions
          secret:
            secretName: {{ $all.definitions.existingSecret }}
            defaultMode: 288
            optional: {{ empty $all.setup.recipient }}
            items: [{ key: signing.key.pub, path: signing.key.pub }{{ if and $readsClusters ($all.config.definitions | default dict).credentialsKeyFile }}, { key: credentials.key, path: credentials.key }{{ end }}]
        {{- end }}
        {{- if $readsClusters }}
        # Running pods see keys that are added to these Secrets, and Secrets that are created later.
        - name: clusters
          projected:
            defaultMode: 288
            sources:
              {{- range $all.clusterSecrets.existingSecrets }}
              - secret: { name: {{ . }}, optional: true }
              {{- end }}
        {{- end }}
        {{- range $folder, $secret := $folders }}
        - { name: clusters-{{ $folder }}, secret: { secretName: {{ $secret }}, defaultMode: 288, optional: true } }
        {{- end }}
        {{- if $notifies }}
        - { name: webhook-secrets, secret: { secretName: {{ $all.webhookSecrets.existingSecret }}, defaultMode: 288, optional: true } }
        {{- end }}
        {{- if $needsStoreCredentials }}
        # This Secret is not needed if the pods have a cloud identity.
        - { name: remote-stores, secret: { secretName: {{ $all.remoteStores.existingSecret }}, defaultMode: 288, optional: true } }
        {{- end }}
        {{- if not $isController }}
        - { name: spool, emptyDir: { sizeLimit: {{ $own.spoolSize }} } }
        {{- end }}
        {{- if $reachesStores }}
        # The cache is used only for stores on S3, Azure and SFTP.
        - { name: cache, emptyDir: { sizeLimit: {{ include "etcd-kloset.cacheMebibytes" $root }}Mi } }
        {{- end }}
        - { name: tmp, emptyDir: { sizeLimit: 256Mi } }
        {{- with concat (include "etcd-kloset.trustedCaVolumes" $root | fromYamlArray) $all.extraVolumes ($own.extraVolumes | default list) }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
