apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "minidlt.labels" . | nindent 4 }}
spec:
  # A second pod would vote with the same key.
  replicas: 1
  serviceName: {{ .Release.Name }}
  # An update must not wait for a pod that is not ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "minidlt.labels" . | nindent 6 }}
      app.kubernetes.io/component: node
  template:
    metadata:
      labels: {{- include "minidlt.labels" . | nindent 8 }}
        app.kubernetes.io/component: node
      annotations: {{- include "minidlt.annotations" . | nindent 8 }}
    spec: {{- include "minidlt.pod" . | nindent 6 }}
      containers:
        - name: node
          {{- include "minidlt.container" . | nindent 10 }}
          # The permission to vote without a vote log is a file that is used once, and that is lost with the volume. A flag
          # or a value would outlast the volume, and the node could vote twice.
          command:
            - sh
            - -ec
            - |
              set -- /etc/minidlt/node --genesis /etc/minidlt/network/genesis.yaml
              if [ -f /var/lib/minidlt/vote-from ]; then
                set -- "$@" --vote-from "$(cat /var/lib/minidlt/vote-from)"
                rm /var/lib/minidlt/vote-from
              fi
              exec minidlt start "$@"
          env:
            - {name: MINIDLT_DATA_DIR, value: /var/lib/minidlt/data}
            - {name: MINIDLT_API_LISTEN, value: "0.0.0.0:3401"}
            - {name: MINIDLT_PEERS_LISTEN, value: "0.0.0.0:3402"}
            - {name: MINIDLT_HEALTH_LISTEN, value: "0.0.0.0:3403"}
            - {name: MINIDLT_HEALTH_PUBLIC, value: "true"}
            - {name: MINIDLT_LOG_FORMAT, value: json}
            {{- if .Values.archive.secret }}
            - {name: MINIDLT_PRIVATE__ARCHIVE_TO, value: /etc/minidlt/archive/archive.crt}
            {{- end }}
          ports:
            - {name: api, containerPort: 3401}
            - {name: peers, containerPort: 3402}
            - {name: health, containerPort: 3403}
          # A migration of the ledger may take an hour.
          startupProbe: {httpGet: {path: /healthz, port: 3403}, periodSeconds: 5, failureThreshold: 720}
          livenessProbe: {httpGet: {path: /healthz, port: 3403}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: 3403}, timeoutSeconds: 5}
          resources: {{ toJson .Values.node.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/minidlt}
            - {name: keys, mountPath: /etc/minidlt/node, readOnly: true}
            - {name: genesis, mountPath: /etc/minidlt/network, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if .Values.archive.secret }}
            - {name: archive, mountPath: /etc/minidlt/archive, readOnly: true}
            {{- end }}
      volumes:
        - name: keys
          secret:
            secretName: {{ required "set node.secret to the Secret with the node's files" .Values.node.secret | quote }}
            defaultMode: 0440
        - name: genesis
          configMap:
            name: {{ .Release.Name }}-genesis
        - {name: tmp, emptyDir: {}}
        {{- with .Values.archive.secret }}
        - name: archive
          secret:
            secretName: {{ quote . }}
            items: [{key: archive.crt, path: archive.crt}]
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [{{ .Values.node.accessMode }}]
        {{- include "minidlt.storage" .Values.node | nindent 8 }}
