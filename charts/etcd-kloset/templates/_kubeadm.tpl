{{/* The parts of a pod that give it the etcd client certificate and the host files of a kubeadm control-plane node. */}}

{{- define "etcd-kloset.kubeadmFiles" -}}
ca.crt healthcheck-client.crt healthcheck-client.key
{{- end }}

{{- define "etcd-kloset.kubeadmContainer" -}}
# Only root can read the key on the node. This container copies the files for the service, and repeats that every minute to
# pick up certificates that kubeadm has renewed.
- name: certificates
  {{- include "etcd-kloset.image" . | nindent 2 }}
  command: [/bin/sh, -ec]
  args:
    - |
      trap 'exit 0' TERM
      while :; do
        for file in {{ include "etcd-kloset.kubeadmFiles" . }}; do
          install -m 0440 "/node/$file" /certificates/.new
          mv -f /certificates/.new "/certificates/$file"
        done
        sleep 60 & wait
      done
  {{- include "etcd-kloset.rootSecurityContext" . | nindent 2 }}
  resources:
    requests: { cpu: 1m, memory: 8Mi, ephemeral-storage: 1Mi }
    limits: { memory: 64Mi, ephemeral-storage: 16Mi }
  volumeMounts:
    - { name: kubeadm, mountPath: /certificates }
    {{- range include "etcd-kloset.kubeadmFiles" . | splitList " " }}
    - { name: node-{{ replace "." "-" . }}, mountPath: /node/{{ . }}, readOnly: true }
    {{- end }}
{{- end }}

{{- define "etcd-kloset.kubeadmVolumes" -}}
- { name: kubeadm, emptyDir: { medium: Memory, sizeLimit: 1Mi } }
# The files are mounted one by one, because their folder also holds the private key of etcd's CA.
{{- range include "etcd-kloset.kubeadmFiles" . | splitList " " }}
- { name: node-{{ replace "." "-" . }}, hostPath: { path: {{ $.root.Values.kubeadm.certificateFolder }}/{{ . }}, type: File } }
{{- end }}
{{- end }}

{{- define "etcd-kloset.hostFilesContainer" -}}
{{- $all := .root.Values }}
{{- $cluster := get $all.config.clusters $all.kubeadm.name }}
# Collects the files that a new control-plane host needs, such as the keys of the certificate authorities. It encrypts them for
# the store's owner, so the service attaches them to each snapshot without being able to read them.
- name: host-files
  {{- include "etcd-kloset.image" . | nindent 2 }}
  command: [node, /opt/etcd-kloset/apps/installer/dist/main.js, host-files]
  args:
    - --root=/host
    - {{ printf "--cluster=%s" $all.kubeadm.name | quote }}
    - --key-file={{ dig $cluster.store "writerKeyFile" "/etc/etcd-kloset/keys/writer.key" $all.config.stores }}
    - --output=/etc/etcd-kloset/host-files/files.json
  # The file also appears if the collection fails, so that etcd is still backed up.
  startupProbe: { exec: { command: [test, -e, /etc/etcd-kloset/host-files/files.json] }, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 60 }
  {{- include "etcd-kloset.rootSecurityContext" . | nindent 2 }}
  resources:
    requests: { cpu: 5m, memory: 56Mi, ephemeral-storage: 1Mi }
    limits: { memory: 256Mi, ephemeral-storage: 16Mi }
  volumeMounts:
    - { name: host-files, mountPath: /etc/etcd-kloset/host-files }
    - { name: keys, mountPath: /etc/etcd-kloset/keys, readOnly: true }
    {{- range $index, $folder := $all.kubeadm.hostFolders }}
    - { name: host-folder-{{ $index }}, mountPath: {{ printf "/host%s" $folder | quote }}, readOnly: true }
    {{- end }}
    {{- if has "/var/lib/kubelet" $all.kubeadm.hostFolders }}
    # An empty folder hides the volumes of the node's pods, which a read-only mount of their parent would leave writable.
    - { name: empty, mountPath: /host/var/lib/kubelet/pods, readOnly: true }
    - { name: empty, mountPath: /host/var/lib/kubelet/plugins, readOnly: true }
    {{- end }}
{{- end }}

{{- define "etcd-kloset.hostFilesVolumes" -}}
{{- if has "/var/lib/kubelet" .root.Values.kubeadm.hostFolders -}}
- { name: empty, emptyDir: { sizeLimit: 1Mi } }
{{ end -}}
- { name: host-files, emptyDir: { sizeLimit: 256Mi } }
{{- range $index, $folder := .root.Values.kubeadm.hostFolders }}
- { name: host-folder-{{ $index }}, hostPath: { path: {{ quote $folder }}, type: Directory } }
{{- end }}
{{- end }}

{{/* Root owns the node's files, so it can read them without any capability. */}}
{{- define "etcd-kloset.rootSecurityContext" -}}
securityContext:
  runAsNonRoot: false
  runAsUser: 0
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}
