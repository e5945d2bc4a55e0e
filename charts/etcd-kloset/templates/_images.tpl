{{- define "etcd-kloset.image" -}}
{{- $image := .root.Values.image }}
{{- $tag := $image.tag | default .root.Chart.AppVersion }}
{{- $name := $image.name | default (printf "%s/%s" $image.repository .service) }}
{{- $digest := $image.name | empty | ternary (get ($image.digests | default dict) .service) $image.digest -}}
image: {{ include "etcd-kloset.inRegistry" (list .root $name) }}:{{ $tag }}{{ with $digest }}@{{ . }}{{ end }}
{{- if ne $image.pullPolicy "IfNotPresent" }}
imagePullPolicy: {{ $image.pullPolicy }}
{{- end }}
{{- end }}

{{/* Moves a tag and a digest from image.name to image.tag and image.digest. */}}
{{- define "etcd-kloset.splitImageName" -}}
{{- $image := .Values.image }}
{{- range $part := list (list "digest" "@.*$") (list "tag" ":[^:/]*$") }}
{{- $key := first $part }}
{{- with regexFind (last $part) ($image.name | default "") }}
{{- $value := substr 1 -1 . }}
{{- if ne (get $image $key | default $value) $value }}
{{- fail (printf "image.name has the %s %s, but image.%s is %s. Remove one of them." $key $value $key (get $image $key)) }}
{{- end }}
{{- $_ := set $image $key $value }}
{{- $_ := set $image "name" (trimSuffix . $image.name) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes a list of the root and an image, and replaces the image's registry with global.imageRegistry. */}}
{{- define "etcd-kloset.inRegistry" -}}
{{- $registry := dig "imageRegistry" "" ((first .).Values.global | default dict) | default "" | trimSuffix "/" }}
{{- $image := last . }}
{{- if and $registry (not (hasPrefix (printf "%s/" $registry) $image)) }}
{{- printf "%s/%s" $registry (regexReplaceAll "^([^/]*[.:][^/]*|localhost)/" $image "") }}
{{- else }}
{{- $image }}
{{- end }}
{{- end }}

{{/* Charts write global.imagePullSecrets either as names or as references. */}}
{{- define "etcd-kloset.pullSecrets" -}}
{{- $secrets := list }}
{{- range concat ((.Values.global | default dict).imagePullSecrets | default list) (.Values.image.pullSecrets | default list) }}
{{- $secrets = append $secrets (kindIs "string" . | ternary (dict "name" .) .) }}
{{- end }}
{{- with uniq $secrets -}}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
