{{/*
Fills in the values whose defaults depend on other values, by changing .Values. Helm does not promise an order of templates,
so every template includes this first. Including it again changes nothing.
*/}}
{{- define "etcd-kloset.applyDefaults" -}}
{{- $values := .Values }}
{{- /* `helm upgrade --reuse-values` omits sections that the installed chart version did not have. */}}
{{- range list "setup" "allInOne" "webhookSecrets" "proxy" "trustedCA" "httpRoute" }}
{{- if not (hasKey $values .) }}{{ $_ := set $values . dict }}{{ end }}
{{- end }}
{{- include "etcd-kloset.setDefault" (list $values.controller "restores" dict) }}
{{- include "etcd-kloset.splitImageName" . }}
{{- include "etcd-kloset.setDefault" (list $values "terminationGracePeriodSeconds" (max 60 (add (include "etcd-kloset.shutdownSeconds" .) 10))) }}
{{- /* The Redis image has a user of its own, who owns existing volumes. */}}
{{- $redisUser := dict "runAsNonRoot" true "runAsUser" 999 "runAsGroup" 999 "fsGroup" 999 "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- include "etcd-kloset.setDefault" (list $values.redis "podSecurityContext" $redisUser) }}
{{- $hasSetup := not (empty $values.setup.recipient) }}
{{- $needsVolume := or (not $hasSetup) (not (empty (include "etcd-kloset.hasStore" (dict "root" . "kind" "local")))) }}
{{- include "etcd-kloset.setDefault" (list $values.persistence "enabled" $needsVolume) }}
{{- include "etcd-kloset.setDefault" (list $values.redis.persistence "enabled" (not $values.allInOne.enabled)) }}
{{- range list $values.redis $values.maintenance $values.follower }}
{{- include "etcd-kloset.setDefault" (list . "enabled" $hasSetup) }}
{{- end }}

{{- $config := $values.config }}
{{- if $hasSetup }}
{{- /* Helm replaces lists, so a list with a team's key would otherwise remove the generated admin key. */}}
{{- $adminKey := dict "name" "admin" "role" "admin" "hash" "${ADMIN_KEY_HASH}" }}
{{- $lacksAdminKey := not (empty $config.api.keys) }}
{{- range $config.api.keys }}{{ if or (eq .name $adminKey.name) (eq .hash $adminKey.hash) }}{{ $lacksAdminKey = false }}{{ end }}{{ end }}
{{- if $lacksAdminKey }}{{ $_ := set $config.api "keys" (prepend $config.api.keys $adminKey) }}{{ end }}
{{- include "etcd-kloset.setDefault" (list $config "definitions" dict) }}
{{- include "etcd-kloset.setDefault" (list $config.definitions "signingKeyFile" "/etc/etcd-kloset/definitions/signing.key") }}
{{- include "etcd-kloset.setDefault" (list $config.definitions "publicKeyFile" "/etc/etcd-kloset/definitions/signing.key.pub") }}
{{- with get $config.stores $values.setup.store }}
{{- include "etcd-kloset.setDefault" (list . "writerKeyFile" "/etc/etcd-kloset/keys/writer.key") }}
{{- include "etcd-kloset.setDefault" (list . "maintenanceKeyFile" "/etc/etcd-kloset/keeper/keeper.key") }}
{{- if or $values.drillWorker.enabled $values.ownerKey.mountInApi }}
{{- include "etcd-kloset.setDefault" (list . "identityFile" "/etc/etcd-kloset/owner/identity.txt") }}
{{- end }}
{{- end }}
{{- end }}
{{- $pullSecrets := list }}
{{- range (include "etcd-kloset.pullSecrets" . | fromYaml).imagePullSecrets }}{{ $pullSecrets = append $pullSecrets .name }}{{ end }}
{{- range $config.api.joinKeys }}
{{- include "etcd-kloset.setDefault" (list . "image" (include "etcd-kloset.image" (dict "root" $ "service" "cli") | fromYaml).image) }}
{{- if $pullSecrets }}{{ include "etcd-kloset.setDefault" (list . "imagePullSecrets" $pullSecrets) }}{{ end }}
{{- end }}
{{- end }}

{{/* Takes a list of a map, a key and a value, and sets the key unless the map has it. */}}
{{- define "etcd-kloset.setDefault" -}}
{{- if not (hasKey (index . 0) (index . 1)) }}{{ $_ := set (index . 0) (index . 1) (index . 2) }}{{ end }}
{{- end }}

{{/* setup.recipient without the comments that age allows, and without the byte order mark that an editor may have added. */}}
{{- define "etcd-kloset.recipients" -}}
{{- regexReplaceAll "(?m)^\\x{FEFF}?\\s*(#.*$)?" .Values.setup.recipient "" }}
{{- end }}

{{/* Not empty if setup.recipient is set to an empty text, as happens if it is read from an empty or missing file. */}}
{{- define "etcd-kloset.hasEmptyRecipient" -}}
{{- if and (kindIs "string" .Values.setup.recipient) (not .Values.setup.recipient) }}true{{ end }}
{{- end }}

{{/* Rejects combinations of values that the schema cannot express. */}}
{{- define "etcd-kloset.validate" -}}
{{- if and (not .Values.persistence.enabled) (include "etcd-kloset.hasStore" (dict "root" . "kind" "local")) }}
{{- fail "A store in config.stores is a folder, and persistence.enabled is false. Enable the volume, or use an S3, Azure or SFTP URL." }}
{{- end }}
{{- if has "ReadWriteOncePod" .Values.persistence.accessModes }}
{{- fail "persistence.accessModes is ReadWriteOncePod, but the pods of all services mount the volume. Use ReadWriteOnce or ReadWriteMany." }}
{{- end }}
{{- if and .Values.httpRoute.enabled (not (and .Values.httpRoute.parentRefs .Values.config.api.publicUrl)) }}
{{- fail "httpRoute needs httpRoute.parentRefs, which names your Gateway, and config.api.publicUrl, such as https://backups.example.net. If your values have both, check that `config:` appears only once." }}
{{- end }}
{{- $keyNames := list }}
{{- range concat (.Values.config.api.keys | default list) (.Values.config.api.joinKeys | default list) }}
{{- /* Any other text may be a placeholder that a tool replaces after Helm. */}}
{{- if regexMatch "^ek_|^(sha256:…|null)$" (toString .hash) }}
{{- fail (printf "The API key %v has no valid hash. Give the hash that `etcd-kloset services api-key` prints, and never the key itself." .name) }}
{{- end }}
{{- if has .name $keyNames }}{{ fail (printf "Two API keys have the name %v. Give each its own." .name) }}{{ end }}
{{- $keyNames = append $keyNames .name }}
{{- end }}
{{- if .Values.config.controller }}
{{- fail "config.controller has no effect. Move these settings to controller.config." }}
{{- end }}
{{- if and (or .Values.setup.recipient .Values.allInOne.enabled) (not .Values.image.name) }}
{{- fail "setup and allInOne need the image that runs every service. Set image.name, such as registry.example.net/etcd-kloset." }}
{{- end }}
{{- if and .Values.allInOne.enabled .Values.autoscaling.enabled }}
{{- fail "autoscaling needs separate workers. Set allInOne.enabled to false." }}
{{- end }}
{{- range $_, $key := include "etcd-kloset.workers" . | fromYaml }}
{{- $scaling := (get $.Values $key).autoscaling }}
{{- if and $.Values.autoscaling.enabled (gt (int $scaling.minReplicas) (int $scaling.maxReplicas)) }}
{{- fail (printf "%s.autoscaling.minReplicas is higher than its maxReplicas." $key) }}
{{- end }}
{{- end }}
{{- if eq (toString .Values.config.api.listen.port) (toString .Values.config.ops.port) }}
{{- fail "config.api.listen.port and config.ops.port are the same. The API's pods listen on both, so they must differ." }}
{{- end }}
{{- if and (not .Values.image.name) (regexMatch "@|:[^/]*$" .Values.image.repository) }}
{{- fail "image.repository has a tag or a digest. Move it to image.tag or image.digests." }}
{{- end }}
{{- /* Without `setup`, only a variable or a URL can make the services read this key. */}}
{{- if and (include "etcd-kloset.hasEmptyRecipient" .) (dig "data" "aws" "" .Values.remoteStores) (not (contains "stores/aws" (toJson .Values))) }}
{{- fail "setup.recipient is empty, so no store would be created. Set it to the content of the .pub file of `etcd-kloset keys generate`." }}
{{- end }}
{{- with .Values.setup.recipient }}
{{- if contains "AGE-SECRET-KEY-" (upper .) }}
{{- fail "setup.recipient contains a private key, which must not enter the cluster. Use the .pub file of `etcd-kloset keys generate`." }}
{{- end }}
{{- if not (regexMatch "^\\s*(age1[0-9a-z]+\\s*)+$" (include "etcd-kloset.recipients" $)) }}
{{- fail "setup.recipient must consist of age recipients (age1…), one per line. Give the content of the .pub file, not its name." }}
{{- end }}
{{- if not (hasKey $.Values.config.stores $.Values.setup.store) }}
{{- fail (printf "setup.store is %q, but config.stores has no such store." $.Values.setup.store) }}
{{- end }}
{{- end }}
{{- /* The chart cannot tell with which key its own cluster joins, so the rule holds for all of them. */}}
{{- if not (or .Values.persistence.existingClaim .Values.persistence.volumeName) }}
{{- range .Values.config.api.joinKeys }}
{{- $store := get $.Values.config.stores .store | default dict }}
{{- $urls := list $store.url }}
{{- range $store.replicateTo }}{{ $urls = append $urls (dig . "url" "" $.Values.config.stores) }}{{ end }}
{{- $isOnlyOnClaim := true }}
{{- range $urls }}{{ if not (regexMatch "^(file://)?/var/lib/etcd-kloset(/|$)" (toString .)) }}{{ $isOnlyOnClaim = false }}{{ end }}{{ end }}
{{- if $isOnlyOnClaim }}
{{- fail (printf "The only backups of the clusters that join with the key %v, which may include this cluster, would be on a volume that this cluster provisions, and would be lost with it. Give the store an S3, Azure or SFTP URL, or name a volume that you can read without the cluster in persistence.volumeName or persistence.existingClaim. For an existing installation, `kubectl -n %s get pvc %s` shows the volume's name." .name $.Release.Namespace (include "etcd-kloset.claimName" $)) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
