{{/* The parts that the pods of the nodes, the controller and the backup job have in common. */}}

{{/* The settings are an annotation of the pod, so each pod keeps the settings of its revision. */}}
{{- define "rondo.settings" -}}
{{ dict "rondo/settings" (.Values.settings | default dict | toYaml) | toJson }}
{{- end }}

{{- define "rondo.pod" -}}
# Service links would add variables such as RONDO_PORT, which look like settings.
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with index $.Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rondo.container" -}}
image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.Version) | quote }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "rondo.podNames" -}}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
- {name: POD_DOMAIN, value: {{ include "rondo.name" . }}-nodes.$(POD_NAMESPACE).svc}
{{- end }}

{{- define "rondo.env" -}}
- {name: RONDO_REQUIREPASS, valueFrom: {secretKeyRef: {name: {{ include "rondo.secret" . }}, key: password}}}
{{- if .Values.settings }}
- {name: RONDO_CONFIG, value: /etc/rondo/hooks/rondo.yml}
{{- end }}
{{- if or .Values.backup.s3 .Values.backup.claim }}
- {name: RONDO_BACKUP_TO, value: {{ .Values.backup.s3 | default (print "/mnt/backup/" (include "rondo.name" .)) | quote }}}
{{- end }}
{{- with .Values.backup.credentialsSecret }}
- {name: RONDO_BACKUP_ACCESS_KEY, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: access-key}}}
- {name: RONDO_BACKUP_SECRET_KEY, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: secret-key}}}
{{- end }}
{{- with (.Values.tier).location }}
- {name: RONDO_TIER_LOCATION, value: {{ quote . }}}
- {name: RONDO_TIER_LOCAL_BYTES, value: {{ quote $.Values.tier.localBytes }}}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "rondo.mounts" -}}
- {name: chart, mountPath: /etc/rondo/hooks, readOnly: true}
{{- if .Values.tls.clients.enabled }}
- {name: client-tls, mountPath: /etc/rondo/client-tls, readOnly: true}
{{- end }}
{{- if .Values.backup.claim }}
- {name: backup, mountPath: /mnt/backup}
{{- end }}
{{- with .Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "rondo.volumes" -}}
- name: chart
  projected:
    sources:
    - configMap:
        name: {{ include "rondo.name" . }}-hooks
        items: [{key: start, path: start}, {key: stop, path: stop}, {key: backup, path: backup}, {key: admin.yml, path: admin.yml}]
    - downwardAPI:
        items: [{path: rondo.yml, fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['rondo/settings']"}}]
{{- with .Values.backup.claim }}
- {name: backup, persistentVolumeClaim: {claimName: {{ quote . }}}}
{{- end }}
{{- with .Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- /* The volume of a pod that calls the admin port. Where clients need a certificate, it shows that of the client ports. */}}
{{- define "rondo.adminTLS" -}}
{name: client-tls, secret: {secretName: {{ include "rondo.clientSecret" . }}, items: [{key: ca.crt, path: ca.crt}
{{- if .Values.tls.clients.mutual }}, {key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key, mode: 0440}{{ end }}]}}
{{- end }}
