{{- $name := include "rondo.name" . -}}
# A DNS name for each pod. The founders find each other by these names before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{ include "rondo.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "rondo.labels" . }}
  ports:
  - {name: admin, port: 18379, targetPort: admin}
---
# The address for clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ include "rondo.labels" . }}
  {{- with (.Values.service).annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- with (.Values.service).type }}
  type: {{ . }}
  {{- end }}
  selector: {{ include "rondo.labels" . }}
  ports:
  - {name: cluster, port: 6379, targetPort: cluster}
  - {name: forward, port: 7379, targetPort: forward}
  {{- if .Values.sentinel.enabled }}
  - {name: sentinel, port: 26379, targetPort: sentinel}
  {{- end }}
