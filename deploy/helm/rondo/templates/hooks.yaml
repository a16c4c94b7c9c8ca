apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "rondo.name" . }}-hooks
  labels: {{ include "rondo.labels" . }}
{{- /* During an update, pods of the previous version see these files too. So no file is optional, and the scripts depend on no value. */}}
data:
  admin.yml: |
    # With this empty file as --config, rondo admin takes the node's TLS settings from the pod's variables.
  start: | {{- .Files.Get "hooks/start" | trim | nindent 4 }}
  stop: | {{- .Files.Get "hooks/stop" | trim | nindent 4 }}
  backup: | {{- .Files.Get "hooks/backup" | trim | nindent 4 }}
