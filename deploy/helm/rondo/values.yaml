# docs/kubernetes.md explains how to create the Secrets.
# NAME is the name of the release, with -rondo added unless it contains rondo.

# Replaces NAME. Never change it later: the names of the volumes contain it.
fullnameOverride: ""

image:
  repository: registry.example.com/rondo
  # Empty: the version of the chart. The chart and the image must come from the same release.
  tag: ""
  # Always, IfNotPresent or Never. Empty: the default of Kubernetes.
  pullPolicy: ""
imagePullSecrets: []

# The upgrade from a release before 0.10, which restarts all pods together.
upgrade:
  # "0.10", in quotes, accepts that this upgrade cannot be undone. It is needed with upgrade.finish: manual, or an unfinished manual upgrade.
  accept: ""
  # Pauses the rollout until the controller has checked the upgrade. Set it if you apply the output of helm template, as Argo CD does.
  gate: false

# The number of pods: at least 3, or 0 to stop the cluster.
replicaCount: 3
# Lets the capacity advice choose the number of pods. Set resources.limits.cpu too. replicaCount then counts only if it is 0.
autoscaling:
  enabled: false
  # With three zones, choose multiples of three.
  minReplicas: 3
  maxReplicas: 9
  # How long the advice must ask for more or fewer nodes without a break.
  growAfterSeconds: 60
  shrinkAfterSeconds: 600
# Makes helm upgrade keep the present number of pods, for an external autoscaler. It has no effect on helm template.
autoscaled: false
# Runs one standalone node in place of a cluster, for a trial. Never change it later.
standalone: false

# The Service for clients. Outside Kubernetes, only the forwarding port 7379 works.
service:
  # ClusterIP, NodePort or LoadBalancer. Empty: the default of Kubernetes.
  type: ""
  annotations: {}

# The volume of each pod. Kubernetes refuses a later change: resize the PersistentVolumeClaims instead.
storage:
  size: 10Gi
  className: ""

# The node sizes its caches by the memory limit.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# The Secret with the keys password and gossip-key. Default: NAME.
secret: ""

# Each user has a name and ACL rules, and can have the consistency levels read and write.
# The password of the user app is the key user-app of the Secret above.
users: []

# Further settings of docs/configuration.md, such as {maxmemory: 8gb, consistency.read: ONE}. Names can be nested. Put unixsocketperm in quotes.
# They are stored in an annotation of the pods, so use extraEnv for secrets.
settings: {}

tls:
  # The Secret for TLS between the nodes, which is always on. Default: NAME-tls.
  secret: ""
  # TLS on the client ports and the admin port.
  clients:
    enabled: false
    # The Secret with tls.crt, tls.key and ca.crt. Default: NAME-client-tls.
    secret: ""
    # Refuses connections without TLS.
    required: true
    # Clients need a certificate that the authority in ca.crt has signed.
    mutual: false
  # Makes cert-manager write both Secrets, for example {name: my-issuer}. The issuer must fill ca.crt.
  issuerRef: {}

racks:
  # The label of the machines that names their rack, such as topology.kubernetes.io/zone. The pods get a ClusterRole to read it.
  # Without this value, the rack is the zone from Kubernetes 1.35 on, and older versions have no racks.
  nodeLabel: ""
  # Turn this off only for a trial: two replicas on one machine fail together.
  onePodPerMachine: true

sentinel:
  enabled: true

backup:
  # Set one repository: s3://bucket/prefix, or the name of a PersistentVolumeClaim with ReadWriteMany.
  # Give each release its own repository. backup.endpoint and the other S3 settings go into settings.
  s3: ""
  claim: ""
  # The Secret with the keys access-key and secret-key for S3.
  credentialsSecret: ""
  # When to make a backup. Empty: only on demand.
  schedule: "0 3 * * *"
  # After a successful scheduled backup, this cluster's scheduled and automatic backups are deleted, except the newest so many. 0 keeps all backups.
  keep: 14
  # Encrypts the backups to these keys of rondo backup keygen.
  publicKeys: []
  # The Secret with the private key as backup.key. It needs to exist only during a restore. Default: NAME-backup-key.
  keySecret: ""
  resources:
    requests: {cpu: 50m, memory: 128Mi}

# Moves cold data off the volumes. See docs/tier.md, also before you turn it off.
tier:
  # s3://bucket/prefix, or a directory of extraVolumeMounts.
  location: ""
  # How much data stays on each volume, such as 6gb: at most 60% of storage.size.
  localBytes: ""
  # The URL of the S3 server. Empty: the server of backups. tier.region and the other S3 settings go into settings.
  endpoint: ""
  # The Secret with the keys access-key and secret-key. Empty: the credentials of backups, but only for the server of backups.
  credentialsSecret: ""

monitoring:
  # A PodMonitor for the Prometheus Operator.
  podMonitor: false
  # A Secret with the keys username and password of one of the users. Without it, the PodMonitor gets no metrics by user.
  loginSecret: ""
  # A PrometheusRule, and a ConfigMap for Grafana's sidecar. Both cover all clusters, so turn them on in only one release.
  alerts: false
  dashboard: false
  # The labels by which your Prometheus selects these objects.
  labels: {}

# After kubectl scale, a surplus pod has this long for its handover. The controller then starts the pod again, and the handover continues.
terminationGracePeriodSeconds: 7200

# How long DNS and your clients cache a pod's address. A restart waits until all other pods have been ready for this long.
dnsCacheSeconds: 30

controller:
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 256Mi}
  podAnnotations: {}
  podLabels: {}

serviceAccountAnnotations: {}
podAnnotations: {}
podLabels: {}

# These values apply to the nodes, the controller and the backup job.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
nodeSelector: {}
tolerations: []
priorityClassName: ""

# These values apply to the nodes and the backup job.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
