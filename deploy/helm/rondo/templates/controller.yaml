{{- if not .Values.standalone }}
{{- $set := include "rondo.name" . }}
{{- $name := print $set "-controller" -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{ include "rondo.labels" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{ include "rondo.labels" . }}
rules:
- {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $set }}], verbs: [list, watch, patch]}
- {apiGroups: [""], resources: [pods], verbs: [list, watch, create, delete]}
- {apiGroups: [""], resources: [events], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{ include "rondo.labels" . }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
- {kind: ServiceAccount, name: {{ $name }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{ include "rondo.labels" . }}
spec:
  # The default strategy keeps the old controller while a new image cannot start. Two controllers at once do no harm.
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}}
  template:
    metadata:
      labels: {{ merge (dict "app.kubernetes.io/name" $name) ((.Values.controller).podLabels | default dict) | toJson }}
      {{- with (.Values.controller).podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      {{- include "rondo.pod" . | nindent 6 }}
      containers:
      - name: controller
        {{- include "rondo.container" . | nindent 8 }}
        command: [rondo-controller]
        args:
        - --namespace=$(POD_NAMESPACE)
        - --statefulset={{ $set }}
        - --password-file=/etc/rondo/secret/password
        - --dns-cache={{ include "rondo.dnsCacheSeconds" . }}s
        {{- if .Values.tls.clients.enabled }}
        - --cacert=/etc/rondo/client-tls/ca.crt
        {{- end }}
        {{- if .Values.tls.clients.mutual }}
        - --cert=/etc/rondo/client-tls/tls.crt
        - --key=/etc/rondo/client-tls/tls.key
        {{- end }}
        env:
        - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        resources: {{- (.Values.controller).resources | default (include "rondo.defaults" . | fromYaml).controller.resources | toYaml | nindent 10 }}
        volumeMounts:
        - {name: secret, mountPath: /etc/rondo/secret, readOnly: true}
        {{- if .Values.tls.clients.enabled }}
        - {name: client-tls, mountPath: /etc/rondo/client-tls, readOnly: true}
        {{- end }}
      volumes:
      - {name: secret, secret: {secretName: {{ include "rondo.secret" . }}, items: [{key: password, path: password}], defaultMode: 0440}}
      {{- if .Values.tls.clients.enabled }}
      - {{ include "rondo.adminTLS" . }}
      {{- end }}
{{- end }}
