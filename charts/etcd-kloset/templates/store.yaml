{{- include "etcd-kloset.applyDefaults" . }}
{{- with .Values.persistence }}
{{- if and .enabled (not .existingClaim) }}
{{- if has "ReadWriteMany" .accessModes }}
# The store volume, which every node mounts. It must survive the loss of the clusters that are backed up.
# k8s/example/volume.yaml is an example.
#
# Mount NFS with actimeo=0 (mountOptions of the PersistentVolume or StorageClass). A backup is acknowledged when one pod lists
# the files that another pod wrote, and a cached listing can be a minute old. See docs/stores/local.md.
{{- else }}
# The store volume, which one node mounts. It must not share etcd's disk, and must survive the loss of the cluster.
{{- end }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "etcd-kloset.fullname" $ }}-store
  labels:
    {{- include "etcd-kloset.labels" $ | nindent 4 }}
  # Neither Helm nor Argo CD may delete the backups.
  annotations:
    {{- include "etcd-kloset.keepAnnotations" $ | nindent 4 }}
spec:
  accessModes: {{ toJson .accessModes }}
  {{- with .storageClass }}
  # An empty name prevents the default storage class from provisioning a volume.
  storageClassName: {{ eq . "-" | ternary "" . | quote }}
  {{- end }}
  {{- with .volumeName }}
  volumeName: {{ . }}
  {{- end }}
  resources: { requests: { storage: {{ .size }} } }
{{- end }}
{{- end }}
