# Seals chunks.
{{ include "etcd-kloset.deployment" (dict "root" . "service" "chunk-worker" "values" .Values.chunkWorker) | trim }}
