{{- /* The mistakes that values.schema.json cannot find, or cannot explain. */}}

{{- /* The name of a CronJob has at most 52 characters. */}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,44}$" (include "rondo.name" .)) }}
{{- fail "the name must begin with a letter, and have at most 45 letters, digits and dashes. Rename the release, or set fullnameOverride" }}
{{- end }}

{{- with .Values.backup }}
{{- if and .s3 .claim }}
{{- fail "set only one of backup.s3 and backup.claim" }}
{{- end }}
{{- if and (or .publicKeys .credentialsSecret) (not (or .s3 .claim)) }}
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
{{- $addresses := "listen|forward|admin|peer|gossip|advertise|peer-advertise|sentinel|sentinel-data" }}
{{- $identity := "dir|name|rack|founders|join|replace" }}
{{- $access := "requirepass|users|gossip-key|peer-tls.*|tls[.-].*|backup[.](to|access-key|secret-key|public-keys|key-file)" }}
{{- range $setting, $_ := .Values.settings }}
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
