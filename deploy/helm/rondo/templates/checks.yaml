{{- /* The mistakes that values.schema.json cannot find, or cannot explain. */}}

{{- /* The name of a CronJob has at most 52 characters. */}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,44}$" (include "rondo.name" .)) }}
{{- fail "the name must begin with a letter, and have at most 45 letters, digits and dashes. Rename the release, or set fullnameOverride" }}
{{- end }}

{{- /* A pod cannot tell the volume of a standalone node from the volume of a member. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "rondo.name" .) }}
{{- if ne (dig "spec" "template" "metadata" "annotations" "rondo/standalone" "" . | empty) (empty $.Values.standalone) }}
{{- fail "standalone cannot change. Install another release, and restore a backup there" }}
{{- end }}
{{- end }}

{{- $auto := include "rondo.autoscaling" . | fromJson }}
{{- if and $auto.enabled (or .Values.standalone .Values.autoscaled) }}
{{- fail "autoscaling.enabled works neither with standalone nor with autoscaled, which is for an external autoscaler" }}
{{- end }}
{{- if and (.Values.upgrade).gate .Values.standalone }}
{{- fail "upgrade.gate needs the controller, which a standalone release does not have" }}
{{- end }}
{{- if gt (int $auto.minReplicas) (int $auto.maxReplicas) }}
{{- fail "autoscaling.minReplicas is above autoscaling.maxReplicas" }}
{{- end }}

{{- if hasKey (.Values.podLabels | default dict) "app.kubernetes.io/name" }}
{{- fail "the chart manages the label app.kubernetes.io/name. Remove it from podLabels" }}
{{- end }}

{{- $settings := include "rondo.settingNames" .Values.settings | fromJsonArray }}
{{- $tier := .Values.tier | default dict }}
{{- $tiered := or $tier.location (has "tier.location" $settings) }}
{{- if or (ne (empty $tier.location) (empty $tier.localBytes)) (and (or $tier.endpoint $tier.credentialsSecret) (not $tiered)) }}
{{- fail "a tier needs both tier.location and tier.localBytes" }}
{{- end }}
{{- range $value, $setting := dict "location" "tier.location" "localBytes" "tier.local-bytes" "endpoint" "tier.endpoint" }}
{{- if and (get $tier $value) (has $setting $settings) }}
{{- fail (printf "the value tier.%s would override the setting %s. Remove it from settings" $value $setting) }}
{{- end }}
{{- end }}

{{- with .Values.backup }}
{{- if and .s3 .claim }}
{{- fail "set only one of backup.s3 and backup.claim" }}
{{- end }}
{{- if and (or .publicKeys (and .credentialsSecret (not $tiered))) (not (or .s3 .claim)) }}
{{- fail "backups need a repository. Set backup.s3 or backup.claim" }}
{{- end }}
{{- if and .keySecret (not .publicKeys) }}
{{- fail "backup.keySecret alone encrypts nothing. Set backup.publicKeys too" }}
{{- end }}
{{- end }}

{{- with .Values.tls.clients }}
{{- if and (or .mutual .secret) (not .enabled) }}
{{- fail "TLS for clients is off. Set tls.clients.enabled too" }}
{{- end }}
{{- end }}

{{- $users := list "default" }}
{{- range .Values.users }}
{{- if has .name $users }}
{{- fail (printf "the user %s exists already. Remove this entry from users" .name) }}
{{- end }}
{{- $users = append $users .name }}
{{- end }}

{{- /* The pods' variables would silently win over these settings, or the hooks and probes would miss the node. */}}
{{- $addresses := "listen|forward|admin|peer|gossip|advertise|peer-advertise|sentinel|sentinel-data|cluster[.]replica-listen" }}
{{- $identity := "dir|name|rack|founders|join|replace" }}
{{- $access := "requirepass|users|gossip-key|peer-tls.*|tls[.-].*|backup[.](to|access-key|secret-key|public-keys|key-file)|tier[.](access-key|secret-key)" }}
{{- range $setting := $settings }}
{{- if regexMatch (printf "^(%s|%s|%s)$" $addresses $identity $access) $setting }}
{{- fail (printf "the chart manages the setting %s. Remove it from settings, and see values.yaml" $setting) }}
{{- end }}
{{- end }}

{{- /* Helm reads 0660 as the number 432, which the node would read as the mode 432. No such number is above 511. */}}
{{- with (.Values.settings | default dict).unixsocketperm }}
{{- if and (not (kindIs "string" .)) (le (int .) 511) }}
{{- fail "put the setting unixsocketperm in quotes, as in \"660\". Helm turns a mode with a leading 0 into another number" }}
{{- end }}
{{- end }}
