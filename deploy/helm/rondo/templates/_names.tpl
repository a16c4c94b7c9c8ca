{{- define "rondo.name" -}}
{{ .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-rondo") (contains "rondo" .Release.Name)) }}
{{- end }}

{{/*
The selector of a StatefulSet cannot change, and the first manifest had only this label. So the label's value tells releases apart:
with a second label for that, the release rondo would select the pods of all releases.
*/}}
{{- define "rondo.labels" -}}
{app.kubernetes.io/name: {{ include "rondo.name" . }}}
{{- end }}

{{- define "rondo.secret" -}}
{{ .Values.secret | default (include "rondo.name" .) | quote }}
{{- end }}

{{- define "rondo.peerSecret" -}}
{{ .Values.tls.secret | default (print (include "rondo.name" .) "-tls") | quote }}
{{- end }}

{{- define "rondo.clientSecret" -}}
{{ .Values.tls.clients.secret | default (print (include "rondo.name" .) "-client-tls") | quote }}
{{- end }}

{{/* The dotted names of a map of settings, which may be nested, as a JSON array. */}}
{{- define "rondo.settingNames" -}}
{{- $names := list }}
{{- range $name, $value := . }}
{{- if kindIs "map" $value }}
{{- range include "rondo.settingNames" $value | fromJsonArray }}
{{- $names = append $names (print $name "." .) }}
{{- end }}
{{- else }}
{{- $names = append $names $name }}
{{- end }}
{{- end }}
{{- toJson $names }}
{{- end }}
