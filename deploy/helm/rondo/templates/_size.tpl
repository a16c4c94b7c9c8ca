{{/* With --reuse-values, Helm keeps the defaults of the chart that was installed first, which may lack these values. */}}
{{- define "rondo.defaults" -}}
autoscaling: {enabled: false, minReplicas: 3, maxReplicas: 9, growAfterSeconds: 60, shrinkAfterSeconds: 600}
dnsCacheSeconds: 30
controller: {resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 256Mi}}}
{{- end }}

{{- define "rondo.autoscaling" -}}
{{ mergeOverwrite (include "rondo.defaults" . | fromYaml).autoscaling (.Values.autoscaling | default dict) | toJson }}
{{- end }}

{{- define "rondo.dnsCacheSeconds" -}}
{{ ternary (include "rondo.defaults" . | fromYaml).dnsCacheSeconds .Values.dnsCacheSeconds (kindIs "invalid" .Values.dnsCacheSeconds) | int }}
{{- end }}

{{/*
The replicas and the annotations of the StatefulSet, as JSON. An upgrade does not lower the number of pods, except to 0. It writes the wanted
size into an annotation, and the controller removes the pods after their nodes have left.
*/}}
{{- define "rondo.size" -}}
{{- $auto := include "rondo.autoscaling" . | fromJson }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "rondo.name" .) }}
{{- $size := int .Values.replicaCount }}
{{- if and $auto.enabled $size }}
{{- $size = int $auto.minReplicas }}
{{- end }}
{{- $pods := dig "spec" "replicas" $size $live | int }}
{{- $annotations := dict }}

{{- if .Values.standalone }}
{{- $pods = min 1 (ternary $size $pods (empty .Values.autoscaled)) }}
{{- else if or .Values.autoscaled (and $auto.enabled $size $pods) }}
{{- $annotations = pick (dig "metadata" "annotations" dict $live) "rondo/size" "rondo/replicas" }}
{{- else if $live }}
{{- /* Kubernetes refuses another number while kubectl scale owns the field. The controller then sets the number. */}}
{{- if not (dig "metadata" "managedFields" list $live | toJson | contains "\"subresource\":\"scale\"") }}
{{- $pods = ternary 0 (max $size $pods) (eq $size 0) }}
{{- end }}
{{- $annotations = dict "rondo/size" (toString $size) "rondo/replicas" (toString $pods) }}
{{- end }}
{{- if $auto.enabled }}
{{- $_ := set $annotations "rondo/autoscaling" (omit $auto "enabled" | toJson) }}
{{- end }}
{{- dict "replicas" $pods "annotations" $annotations | toJson }}
{{- end }}
