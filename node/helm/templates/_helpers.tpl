{{- define "minidlt.labels" -}}
app.kubernetes.io/name: minidlt
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "minidlt.annotations" -}}
prometheus.io/scrape: "true"
prometheus.io/port: "3403"
checksum/genesis: {{ sha256sum .Values.genesis }}
{{- end }}

{{- define "minidlt.pod" -}}
automountServiceAccountToken: false
# The node refuses unknown variables that begin with MINIDLT_.
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
securityContext:
  runAsNonRoot: true
  runAsUser: 100
  runAsGroup: 100
  fsGroup: 100
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "minidlt.container" -}}
image: {{ required "set image to the one that you built from node/Containerfile" .Values.image | quote }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "minidlt.storage" -}}
resources:
  requests:
    storage: {{ .storage | quote }}
{{- with .storageClass }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
