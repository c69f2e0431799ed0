{{- if .Values.archive.secret }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}-archive
  labels: {{- include "minidlt.labels" . | nindent 4 }}
spec:
  replicas: 1
  serviceName: {{ .Release.Name }}-archive
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "minidlt.labels" . | nindent 6 }}
      app.kubernetes.io/component: archive
  template:
    metadata:
      labels: {{- include "minidlt.labels" . | nindent 8 }}
        app.kubernetes.io/component: archive
      annotations: {{- include "minidlt.annotations" . | nindent 8 }}
    spec: {{- include "minidlt.pod" . | nindent 6 }}
      containers:
        - name: archive
          {{- include "minidlt.container" . | nindent 10 }}
          command: [minidlt, archive, /var/lib/minidlt/archive, --follow, --health-listen, "0.0.0.0:3403", --health-public]
          env: &user
            - {name: MINIDLT_AS, value: /etc/minidlt/users/archive}
          ports:
            - {name: health, containerPort: 3403}
          readinessProbe: {httpGet: {path: /readyz, port: 3403}, timeoutSeconds: 5}
          resources: {{ toJson .Values.archive.resources }}
          volumeMounts: &mounts
            - {name: archive, mountPath: /var/lib/minidlt}
            - {name: user, mountPath: /etc/minidlt/users/archive, readOnly: true}
            - {name: genesis, mountPath: /etc/minidlt/genesis.yaml, subPath: genesis.yaml, readOnly: true}
            - {name: tmp, mountPath: /tmp}
        # A CronJob could not mount the volume while the archive is written.
        - name: check
          {{- include "minidlt.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - |
              trap exit TERM
              archive=/var/lib/minidlt/archive
              pause=600
              while sleep $pause & wait $!; do
                rm -rf /var/lib/minidlt/minidlt-check-*
                TMPDIR=/var/lib/minidlt minidlt check-archive $archive --metrics-file $archive/.check.prom
                pause=86400
              done
          env: *user
          resources: {{ toJson .Values.archive.resources }}
          volumeMounts: *mounts
      volumes:
        - name: user
          secret:
            secretName: {{ quote .Values.archive.secret }}
            defaultMode: 0440
        - name: genesis
          configMap:
            name: {{ .Release.Name }}-genesis
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: archive}
      spec:
        accessModes: [ReadWriteOnce]
        {{- include "minidlt.storage" .Values.archive | nindent 8 }}
{{- end }}
