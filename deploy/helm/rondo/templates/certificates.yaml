{{- if .Values.tls.issuerRef }}
{{- $name := include "rondo.name" . -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{ include "rondo.labels" . }}
spec:
  secretName: {{ include "rondo.peerSecret" . }}
  dnsNames: [node.rondo.internal]
  usages: [digital signature, server auth]
  issuerRef: {{ toJson .Values.tls.issuerRef }}
{{- if .Values.tls.clients.enabled }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-clients
  labels: {{ include "rondo.labels" . }}
spec:
  secretName: {{ include "rondo.clientSecret" . }}
  dnsNames:
  - {{ $name }}
  - {{ $name }}.{{ .Release.Namespace }}
  - {{ $name }}.{{ .Release.Namespace }}.svc
  - {{ $name }}.{{ .Release.Namespace }}.svc.cluster.local
  - "*.{{ $name }}-nodes.{{ .Release.Namespace }}.svc"
  usages: [digital signature, server auth{{ if .Values.tls.clients.mutual }}, client auth{{ end }}]
  issuerRef: {{ toJson .Values.tls.issuerRef }}
{{- end }}
{{- end }}
