{{- $name := include "rondo.name" . -}}
{{- $size := include "rondo.size" . | fromJson }}
{{- $annotations := merge (include "rondo.settings" . | fromJson) (.Values.podAnnotations | default dict) }}
{{- $_ := set $annotations "rondo/release" (regexFind "^[0-9]+[.][0-9]+" .Chart.Version) }}
{{- if .Values.standalone }}
{{- $_ := set $annotations "rondo/standalone" "yes" }}
{{- end }}
{{- $gate := (.Values.upgrade).gate }}
{{- if $gate }}
{{- /* A controller would take the gate for the partition of a rollout that it has stopped. */}}
{{- $_ := set $size.annotations "rondo/halted" "" }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "rondo.labels" . }}
  {{- with $size.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  replicas: {{ int $size.replicas }}
  minReadySeconds: {{ include "rondo.dnsCacheSeconds" . }}
  serviceName: {{ $name }}-nodes
  # No founder is ready before all founders run, so Kubernetes must start them together. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  {{- if $gate }}
  # Pauses the rollout until the controller has checked an upgrade from a release before 0.10. The controller then sets the partition to 0.
  # If a tool would undo that change, remove updateStrategy once the pods run this release.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1000000}}
  {{- end }}
  selector:
    matchLabels: {{ include "rondo.labels" . }}
  template:
    metadata:
      labels: {{- merge (include "rondo.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations: {{ toJson $annotations }}
    spec:
      serviceAccountName: {{ $name }}
      {{- include "rondo.pod" . | nindent 6 }}
      # After kubectl scale, a surplus pod has this long for its handover. The controller then starts it again.
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- if .Values.racks.onePodPerMachine }}
      # Two replicas on one machine would fail together.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {{ include "rondo.labels" . }}
      {{- end }}
      topologySpreadConstraints:
      - topologyKey: {{ .Values.racks.nodeLabel | default "topology.kubernetes.io/zone" | quote }}
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {{ include "rondo.labels" . }}
      containers:
      - name: rondo
        {{- include "rondo.container" . | nindent 8 }}
        command: [sh, /etc/rondo/hooks/start]
        env:
        {{- include "rondo.podNames" . | nindent 8 }}
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: CHART_RELEASE, value: {{ get $annotations "rondo/release" | quote }}}
        - {name: STATEFULSET, value: {{ $name }}}
        - {name: RONDO_NAME, value: $(POD_NAME)}
        {{- with (.Values.upgrade).accept }}
        - {name: RONDO_UPGRADE_ACCEPT, value: {{ quote . }}}
        {{- end }}
        {{- with .Values.racks.nodeLabel }}
        - {name: RACK_LABEL, value: {{ quote . }}}
        - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        {{- else }}
        # Kubernetes 1.35 and later copy this label from the machine. Without the label, the node has no rack.
        - {name: RONDO_RACK, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
        {{- end }}
        - {name: RONDO_SENTINEL, value: {{ ternary "on" "off" .Values.sentinel.enabled | quote }}}
        # Cluster clients get the pod's DNS name, which survives a restart.
        - {name: RONDO_ADVERTISE, value: $(POD_NAME).$(POD_DOMAIN)}
        # Other nodes get its IP address, because DNS can still return the previous address when the pod starts.
        - {name: RONDO_PEER_ADVERTISE, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: RONDO_PEER_TLS, value: /etc/rondo/tls}
        - {name: RONDO_PEER_TLS_NAME, value: node.rondo.internal}
        - {name: RONDO_GOSSIP_KEY, valueFrom: {secretKeyRef: {name: {{ include "rondo.secret" . }}, key: gossip-key}}}
        {{- if .Values.tls.clients.enabled }}
        - {name: RONDO_TLS_CERT, value: /etc/rondo/client-tls/tls.crt}
        - {name: RONDO_TLS_KEY, value: /etc/rondo/client-tls/tls.key}
        {{- if .Values.tls.clients.required }}
        - {name: RONDO_TLS_REQUIRED, value: "yes"}
        - {name: RONDO_TLS_ADMIN_REQUIRED, value: "yes"}
        {{- end }}
        {{- if .Values.tls.clients.mutual }}
        - {name: RONDO_TLS_CLIENT_CA, value: /etc/rondo/client-tls/ca.crt}
        {{- end }}
        {{- end }}
        {{- range $i, $user := .Values.users }}
        - {name: USER_{{ $i }}, value: {{ toRawJson $user | replace "$" "$$" | quote }}}
        - {name: USER_{{ $i }}_PASSWORD, valueFrom: {secretKeyRef: {name: {{ include "rondo.secret" $ }}, key: user-{{ $user.name }}}}}
        {{- end }}
        {{- with .Values.backup.publicKeys }}
        - {name: RONDO_BACKUP_PUBLIC_KEYS, value: {{ join "," . | quote }}}
        - {name: RONDO_BACKUP_KEY_FILE, value: /etc/rondo/backup-key/backup.key}
        {{- end }}
        {{- with (.Values.tier).endpoint }}
        - {name: RONDO_TIER_ENDPOINT, value: {{ quote . }}}
        {{- end }}
        {{- with (.Values.tier).credentialsSecret }}
        - {name: RONDO_TIER_ACCESS_KEY, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: access-key}}}
        - {name: RONDO_TIER_SECRET_KEY, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: secret-key}}}
        {{- end }}
        {{- if .Values.standalone }}
        - {name: STANDALONE, value: "yes"}
        {{- end }}
        {{- include "rondo.env" . | nindent 8 }}
        ports:
        - {name: cluster, containerPort: 6379}
        - {name: forward, containerPort: 7379}
        {{- $settings := .Values.settings | default dict }}
        {{- if or (get $settings "cluster.list-replicas") (get ($settings.cluster | default dict) "list-replicas") }}
        - {name: cluster-read, containerPort: 8379}
        {{- end }}
        - {name: peer, containerPort: 16379}
        - {name: gossip-tcp, containerPort: 17379}
        - {name: gossip-udp, containerPort: 17379, protocol: UDP}
        - {name: admin, containerPort: 18379}
        {{- if .Values.sentinel.enabled }}
        - {name: sentinel, containerPort: 26379}
        - {name: sentinel-data, containerPort: 27379}
        - {name: sentinel-read, containerPort: 28379}
        {{- end }}
        # /healthz answers once the store is open, also while the node waits for other nodes or copies their data.
        startupProbe:
          httpGet: {path: /healthz, port: admin}
          periodSeconds: 2
          timeoutSeconds: 2
          failureThreshold: 900
        livenessProbe:
          httpGet: {path: /healthz, port: admin}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
          terminationGracePeriodSeconds: 60
        # /quorumz passes while the node can read. It depends on the other pods, so never use it as the startup or liveness probe.
        readinessProbe:
          httpGet: {path: /quorumz, port: admin}
          periodSeconds: 2
          timeoutSeconds: 2
        lifecycle:
          preStop:
            exec:
              command: [sh, /etc/rondo/hooks/stop]
        # The node sizes its caches by the memory limit.
        resources: {{- toYaml .Values.resources | nindent 10 }}
        volumeMounts:
        - {name: data, mountPath: /var/lib/rondo}
        {{- include "rondo.mounts" . | nindent 8 }}
        - {name: tls, mountPath: /etc/rondo/tls, readOnly: true}
        {{- if .Values.backup.publicKeys }}
        - {name: backup-key, mountPath: /etc/rondo/backup-key, readOnly: true}
        {{- end }}
      volumes:
      {{- include "rondo.volumes" . | nindent 6 }}
      - {name: tls, secret: {secretName: {{ include "rondo.peerSecret" . }}, defaultMode: 0440}}
      {{- if .Values.tls.clients.enabled }}
      - {name: client-tls, secret: {secretName: {{ include "rondo.clientSecret" . }}, defaultMode: 0440}}
      {{- end }}
      {{- if .Values.backup.publicKeys }}
      - {name: backup-key, secret: {secretName: {{ .Values.backup.keySecret | default (print $name "-backup-key") | quote }}, defaultMode: 0440, optional: true}}
      {{- end }}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: {{ .Values.storage.size }}}
      {{- with .Values.storage.className }}
      storageClassName: {{ quote . }}
      {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{ include "rondo.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "rondo.labels" . }}
