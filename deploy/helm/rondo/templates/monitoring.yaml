{{- $name := include "rondo.name" . }}
{{- $labels := merge (include "rondo.labels" . | fromYaml) (.Values.monitoring.labels | default dict) }}
{{- $missing := "the chart's link to deploy/monitoring is broken. Use the chart in the checkout, or copy it with helm package" }}
{{- if .Values.monitoring.podMonitor }}
---
# The job of a PodMonitor is NAMESPACE/NAME. So each cluster has its own job, as the alerts need.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{ include "rondo.labels" . }}
  podMetricsEndpoints:
  - port: admin
    path: /metrics
    interval: 15s
    # A pod's name survives a restart, and its address does not.
    relabelings:
    - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
    {{- with .Values.monitoring.loginSecret }}
    basicAuth:
      username: {name: {{ quote . }}, key: username}
      password: {name: {{ quote . }}, key: password}
    {{- end }}
    {{- if .Values.tls.clients.enabled }}
    scheme: https
    tlsConfig:
      serverName: {{ $name }}.{{ .Release.Namespace }}.svc
      ca: {secret: {name: {{ include "rondo.clientSecret" . }}, key: ca.crt}}
    {{- end }}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec: {{- .Files.Get "monitoring/alerts.yml" | required $missing | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{ merge (dict) $labels (dict "grafana_dashboard" "1") | toJson }}
data:
  rondo.json: | {{- .Files.Get "monitoring/dashboard.json" | required $missing | nindent 4 }}
{{- end }}
