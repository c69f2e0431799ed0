apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-genesis
  labels: {{- include "minidlt.labels" . | nindent 4 }}
data:
  genesis.yaml: {{ required "add --set-file genesis=network/genesis.yaml" .Values.genesis | toJson }}
