apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "minidlt.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  # A node is ready only after it has connected to the others.
  publishNotReadyAddresses: true
  selector: {{- include "minidlt.labels" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - {name: api, port: 3401}
    - {name: peers, port: 3402}
