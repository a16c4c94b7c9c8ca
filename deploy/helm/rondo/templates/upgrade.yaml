{{- /* Helm runs this pod before it changes anything, if the StatefulSet is from a release before 0.10. The controller makes a pod like it. */}}
{{- $name := include "rondo.name" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $live (not (dig "spec" "template" "metadata" "annotations" "rondo/release" "" $live)) }}
{{- $pod := (include (print .Template.BasePath "/statefulset.yaml") . | fromYaml).spec.template }}

{{- /* The ConfigMap still has the previous scripts. Kubernetes turns $$ into $. */}}
{{- $check := omit (first $pod.spec.containers) "ports" "startupProbe" "livenessProbe" "readinessProbe" "lifecycle" }}
{{- $_ := set $check "command" (list "sh" "-c" (.Files.Get "hooks/start" | replace "$" "$$") "start" "check") }}
{{- $_ := set $check "resources" (include "rondo.defaults" . | fromYaml).controller.resources }}

{{- $spec := omit $pod.spec "affinity" "topologySpreadConstraints" }}
{{- $_ := set $spec "containers" (list $check) }}
{{- $_ := set $spec "volumes" (append $spec.volumes (dict "name" "data" "emptyDir" dict)) }}
{{- $_ := set $spec "restartPolicy" "Never" }}
{{- /* The next attempt deletes this pod. Helm would take a pod that is still terminating for its own, and fail. */}}
{{- $_ := set $spec "terminationGracePeriodSeconds" 0 }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "helm.sh/hook-output-log-policy" "hook-failed" -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-helm-check
  labels: {{ set $pod.metadata.labels "app.kubernetes.io/name" (print $name "-check") | toJson }}
  annotations: {{ merge $hook $pod.metadata.annotations | toJson }}
spec: {{ toJson $spec }}
{{- end }}
