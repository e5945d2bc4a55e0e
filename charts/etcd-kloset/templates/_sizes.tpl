{{/* Sizes and times of pods that follow from `config.limits`. */}}

{{/* Converts a Kubernetes quantity, or a size of the configuration such as 2GiB, to whole MiB. */}}
{{- define "etcd-kloset.mebibytes" -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $text := toString . | trimSuffix "B" }}
{{- $bytes := mulf (regexReplaceAll "[A-Za-z]*$" $text "" | float64) (get $units (regexFind "[A-Za-z]*$" $text)) }}
{{- divf $bytes 1048576 | floor | int64 }}
{{- end }}

{{/* Takes a list of the root, a key of config.limits, and the value to assume if the key is unset or is a ${VARIABLE}. */}}
{{- define "etcd-kloset.limit" -}}
{{- $value := dig "limits" (index . 1) "" (index . 0).Values.config }}
{{- regexMatch "^[0-9]" $value | ternary $value (index . 2) }}
{{- end }}

{{/* The cache can briefly exceed its limit, so its volume is a quarter larger. */}}
{{- define "etcd-kloset.cacheMebibytes" -}}
{{- $cache := include "etcd-kloset.limit" (list . "cacheBytes" "512MiB") | include "etcd-kloset.mebibytes" }}
{{- max 640 (div (mul $cache 5) 4) }}
{{- end }}

{{/* The size of all emptyDir volumes of the service `service` with its `values`. /tmp has 256 MiB. */}}
{{- define "etcd-kloset.volumeMebibytes" -}}
{{- $cache := has .service (list "chunk-worker" "controller") | ternary 0 (include "etcd-kloset.cacheMebibytes" .root) }}
{{- add (include "etcd-kloset.mebibytes" (.values.spoolSize | default 0)) $cache 256 }}
{{- end }}

{{/* The resources of a service. The default limit of ephemeral storage covers its volumes and 256 MiB of logs. */}}
{{- define "etcd-kloset.resources" -}}
{{- $resources := deepCopy (.values.resources | default dict) }}
{{- with $resources.limits }}
{{- $limit := max (add (include "etcd-kloset.volumeMebibytes" $) 256) (dig "requests" "ephemeral-storage" 0 $resources | include "etcd-kloset.mebibytes") }}
{{- include "etcd-kloset.setDefault" (list . "ephemeral-storage" (printf "%dMi" $limit)) }}
{{- end }}
{{- toYaml $resources }}
{{- end }}

{{/* Staged chunks, jobs, events and the buffers of log rewrites must all fit into Redis. */}}
{{- define "etcd-kloset.redisMebibytes" -}}
{{- max 1024 (mul 4 (include "etcd-kloset.limit" (list . "stagingBytes" "256MiB") | include "etcd-kloset.mebibytes")) }}
{{- end }}

{{- define "etcd-kloset.redisConfig" -}}
{{- $mebibytes := include "etcd-kloset.redisMebibytes" . }}
{{- $file := .Files.Get "files/redis.conf" }}
{{- eq $mebibytes "1024" | ternary $file (replace "maxmemory 1gb" (printf "maxmemory %smb" $mebibytes) $file) }}
{{- end }}

{{- define "etcd-kloset.redisResources" -}}
{{- $all := .Values }}
{{- $resources := deepCopy ($all.allInOne.enabled | default false | ternary $all.allInOne.redisResources $all.redis.resources | default dict) }}
{{- with $resources.limits }}
{{- include "etcd-kloset.setDefault" (list . "memory" (printf "%dMi" (mul 2 (include "etcd-kloset.redisMebibytes" $)))) }}
{{- /* Without a volume, the log of Redis counts as ephemeral storage. */}}
{{- if and (not $all.redis.persistence.enabled) (hasKey . "ephemeral-storage") }}
{{- $_ := set . "ephemeral-storage" $all.redis.persistence.size }}
{{- end }}
{{- end }}
{{- toYaml $resources }}
{{- end }}

{{/* The longest time that a pod needs to stop: the API's preStop hook, the drain, and 15 s until a service exits by force. */}}
{{- define "etcd-kloset.shutdownSeconds" -}}
{{- $units := dict "ms" 0.001 "s" 1 "m" 60 "h" 3600 "d" 86400 "w" 604800 }}
{{- $drain := 0.0 }}
{{- range regexFindAll "[0-9.]+[a-z]+" (include "etcd-kloset.limit" (list . "drain" "25s")) -1 }}
{{- $drain = addf $drain (mulf (regexFind "[0-9.]+" . | float64) (get $units (regexFind "[a-z]+" .))) }}
{{- end }}
{{- add (include "etcd-kloset.preStopSeconds" .) (ceil $drain) 15 }}
{{- end }}

{{/* Warns about explicit values that are smaller than the derived ones. Such pods work until the limit is reached. */}}
{{- define "etcd-kloset.sizeWarnings" -}}
{{- $all := .Values }}
{{- $shutdown := include "etcd-kloset.shutdownSeconds" . | int }}
{{- if lt (int $all.terminationGracePeriodSeconds) $shutdown }}

WARNING: With this config.limits.drain, a pod can need {{ $shutdown }} seconds to stop. Raise or remove terminationGracePeriodSeconds.
{{- end }}
{{- $pods := $all.allInOne.enabled | default false | ternary (list "allInOne") (list "api" "snapshotWorker" "chunkWorker" "storageWriter" "maintenance" "drillWorker" "follower") }}
{{- range $key := $pods }}
{{- $values := get $all $key }}
{{- $volumes := include "etcd-kloset.volumeMebibytes" (dict "root" $ "service" (kebabcase $key) "values" $values) | int }}
{{- $limit := dig "resources" "limits" "ephemeral-storage" "" $values }}
{{- if and $limit (dig "enabled" true $values) (lt (include "etcd-kloset.mebibytes" $limit | int) $volumes) }}

WARNING: The spool and the cache of {{ $key }} can grow to {{ $volumes }}Mi, and Kubernetes evicts the pod at {{ $limit }}. Raise or remove {{ $key }}.resources.limits.ephemeral-storage.
{{- end }}
{{- end }}
{{- $redis := include "etcd-kloset.redisMebibytes" . | int }}
{{- $limit := include "etcd-kloset.redisResources" . | fromYaml | dig "limits" "memory" "" }}
{{- if and $all.redis.enabled $limit (lt (include "etcd-kloset.mebibytes" $limit | int) (mul 2 $redis)) }}

WARNING: With this config.limits.stagingBytes, Redis can need {{ mul 2 $redis }}Mi. Raise or remove its memory limit of {{ $limit }}.
{{- end }}
{{- end }}
