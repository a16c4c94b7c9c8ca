# The values that the manual's example leaves out.
imagePullSecrets: [{name: registry}]
autoscaled: true
storage: {size: 1Ti, className: fast}
users:
- {name: app, rules: "~app:* &news +@all -@dangerous", read: ONE}
- {name: odd.one, rules: "~$(POD_NAME)\"$$* +get"}
settings:
  maxmemory: 8000000000
  sentinel-anonymous: yes
tls:
  clients: {mutual: true}
  issuerRef: {name: company, kind: ClusterIssuer}
backup: {keep: 1}
monitoring:
  labels: {release: prometheus}
serviceAccountAnnotations: {example.com/role: backups}
podAnnotations: {example.com/team: shop}
nodeSelector: {disk: ssd}
tolerations: [{key: databases, operator: Exists}]
priorityClassName: databases
extraEnv: [{name: RONDO_ACLLOG_MAX_LEN, value: "77"}]
extraVolumes: [{name: scratch, emptyDir: {}}]
extraVolumeMounts: [{name: scratch, mountPath: /scratch}]
