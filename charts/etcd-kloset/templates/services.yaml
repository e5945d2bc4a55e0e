{{- include "etcd-kloset.applyDefaults" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "etcd-kloset.fullname" . }}-api
  labels:
    {{- include "etcd-kloset.labels" . | nindent 4 }}
    app.kubernetes.io/component: api
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if ne .Values.service.type "ClusterIP" }}
  type: {{ .Values.service.type }}
  {{- end }}
  {{- if ne (.Values.service.ipFamilyPolicy | default "SingleStack") "SingleStack" }}
  ipFamilyPolicy: {{ .Values.service.ipFamilyPolicy }}
  {{- end }}
  selector:
    {{- include "etcd-kloset.selector" . | nindent 4 }}
    app.kubernetes.io/component: api
  ports:
    {{- /* Some gateways pass the WebSockets of the join jobs only to a port with this protocol, which includes plain HTTP. */}}
    - { name: http, port: {{ .Values.service.port }}, targetPort: http{{ if .Values.httpRoute.enabled }}, appProtocol: kubernetes.io/ws{{ end }} }
    - { name: ops, port: 9464, targetPort: ops }
