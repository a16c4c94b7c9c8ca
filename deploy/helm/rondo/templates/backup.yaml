{{- if and .Values.backup.schedule (or .Values.backup.s3 .Values.backup.claim) }}
{{- $name := include "rondo.name" . -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{ include "rondo.labels" . }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # While a node is down, each retry would add a backup without that node, and push an older backup out of backup.keep.
      backoffLimit: 0
      template:
        metadata:
          # With the nodes' label, this pod would count for their Services and their disruption budget.
          labels: {app.kubernetes.io/name: {{ $name }}-backup}
          annotations: {{ include "rondo.settings" . }}
        spec:
          serviceAccountName: {{ $name }}
          {{- include "rondo.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
          - name: backup
            {{- include "rondo.container" . | nindent 12 }}
            command: [sh, /etc/rondo/hooks/backup]
            env:
            {{- include "rondo.podNames" . | nindent 12 }}
            - {name: STATEFULSET, value: {{ $name }}}
            - {name: KEEP, value: {{ int .Values.backup.keep | quote }}}
            {{- if .Values.tls.clients.enabled }}
            - {name: RONDO_CACERT, value: /etc/rondo/client-tls/ca.crt}
            {{- end }}
            {{- include "rondo.env" . | nindent 12 }}
            resources: {{- toYaml .Values.backup.resources | nindent 14 }}
            volumeMounts:
            {{- include "rondo.mounts" . | nindent 12 }}
          volumes:
          {{- include "rondo.volumes" . | nindent 10 }}
          {{- if .Values.tls.clients.enabled }}
          - {{ include "rondo.adminTLS" . }}
          {{- end }}
{{- end }}
