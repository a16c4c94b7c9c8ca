# A Rondo cluster of three pods, for Kubernetes 1.28 or later. It needs your image, and the Secrets rondo and rondo-tls.
# docs/containers.md explains how to create them, and how to scale. Generated from deploy/helm/rondo by "make manifest".
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rondo
  labels: {app.kubernetes.io/name: rondo}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: rondo}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: rondo
  labels: {app.kubernetes.io/name: rondo}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: rondo-hooks
  labels: {app.kubernetes.io/name: rondo}
data:
  admin.yml: |
    # With this empty file as --config, rondo admin takes the node's TLS settings from the pod's variables.
  rondo.yml: |
    {}
  start: |
    # Pods 0 to 2 found the ring. Any other pod joins it, and so does a founder that has lost its volume.
    set -eu
    ordinal=${POD_NAME##*-} founders='' member=''
    # A member without a quorum passes the first check, and a member with a full disk passes the second.
    serves() { curl -fs -m 2 "http://$1/readyz" || curl -fs -m 2 "http://$1/quorumz"; }
    for i in 0 1 2; do
      host=${POD_NAME%-*}-$i.$POD_DOMAIN
      founders=$founders${founders:+,}$host:17379
      if [ -z "$member" ] && [ "$i" != "$ordinal" ] && serves "$host:18379" >/dev/null; then
        member=$host:18379
      fi
    done
    # Scaling down keeps the volume. If the ring confirms that its node has left, the pod begins again as a new node.
    if [ -e /var/lib/rondo/leaving ] && [ -n "$member" ] && ring=$(rondo admin ring status --check --json --config /etc/rondo/hooks/admin.yml --addr "$member"); then
      id=$(rondo admin node id)
      case $ring in
      *"$id"*) ;;
      *)
        echo "node $id has left the ring: deleting its data directory"
        rm -rf "${RONDO_DIR:?}" /var/lib/rondo/leaving
        ;;
      esac
    fi
    # USER_0 is a JSON object without a password. The hash of USER_0_PASSWORD completes it, and needs no quoting.
    i=0 users='' user='' password=''
    while eval "user=\${USER_$i:-}" && [ -n "$user" ]; do
      eval "password=\${USER_${i}_PASSWORD:?is empty: put the password into the Secret}"
      users="$users${users:+,}${user%?},\"hash\":\"$(printf %s "$password" | sha256sum | cut -c 1-64)\"}"
      export RONDO_USERS="[$users]"
      i=$((i + 1))
    done
    if [ -n "${RACK_LABEL:-}" ]; then
      account=/var/run/secrets/kubernetes.io/serviceaccount
      RONDO_RACK=$(curl -fsS -m 10 --retry 2 --cacert $account/ca.crt -H "Authorization: Bearer $(cat $account/token)" \
        "https://kubernetes.default.svc/api/v1/nodes/$MACHINE" | tr -d ' \n' | sed -n 's|.*"labels":{[^}]*"'"$RACK_LABEL"'":"\([^"]*\)".*|\1|p')
      export RONDO_RACK
      # The ring knows the rack of a member, so a restart does not need the Kubernetes API.
      if [ -z "$RONDO_RACK" ] && [ ! -d "$RONDO_DIR" ]; then
        echo "cannot read the label $RACK_LABEL of the machine $MACHINE. Label the machine, or change racks.nodeLabel" >&2
        exit 1
      fi
    fi
    if [ -n "${STANDALONE:-}" ]; then
      if [ "$ordinal" = 0 ]; then exec rondo server; fi
      echo "a standalone release has only one pod. Scale it back to 1" >&2
      exit 1
    fi
    if [ "$ordinal" -lt 3 ] && [ -z "$member" ]; then
      exec rondo server --founders "$founders"
    fi
    # An empty node replaces the member that had this pod's address, if there is one.
    # Pods of release 0.3 run this script during a rollout. They ignore an unknown variable, but refuse an unknown flag.
    export RONDO_REPLACE="$RONDO_ADVERTISE:6379"
    exec rondo server --join "$founders"
  stop: |
    # Kubernetes runs this hook for every kind of stop. Only the size of the StatefulSet shows whether the pod will come back.
    set -u
    admin() { rondo admin "$@" --config /etc/rondo/hooks/admin.yml; }
    account=/var/run/secrets/kubernetes.io/serviceaccount
    url=https://kubernetes.default.svc/apis/apps/v1/namespaces/$POD_NAMESPACE/statefulsets/${POD_NAME%-*}/scale
    replicas=$(curl -fsS -m 10 --retry 5 --retry-connrefused --cacert $account/ca.crt -H "Authorization: Bearer $(cat $account/token)" "$url" |
      tr -d ' \n' | sed -n 's/.*"spec":{"replicas":\([0-9]*\).*/\1/p')
    if [ "${replicas:-0}" -lt 3 ]; then
      # The whole cluster stops, or the size is unknown. The node stays a member, and keeps its data.
      exit 0
    elif [ "${POD_NAME##*-}" -lt "$replicas" ]; then
      # A restart. The node that was restarted before this node may still be catching up.
      admin ring wait --healthy --timeout 2m
    else
      # Scaling down. The ring refuses the request while it is busy with another change.
      touch /var/lib/rondo/leaving
      failures=0
      until admin node leave --watch; do
        # Waiting does not help if the hook cannot talk to its own node.
        if admin node list >/dev/null; then failures=0; else failures=$((failures + 1)); fi
        [ "$failures" -lt 12 ] || exit 1
        sleep 5
      done
    fi
  backup: |
    # The command must follow the backup on one node, so it cannot use the Service.
    set -eu
    # Nodes of release 0.3 have only the second check.
    for check in quorumz readyz; do
      for i in 0 1 2; do
        node=$STATEFULSET-$i.$POD_DOMAIN:18379
        if curl -fs -m 5 "http://$node/$check" >/dev/null; then break 2; fi
      done
    done
    rondo admin backup --addr "$node"
    if [ "$KEEP" -gt 0 ]; then rondo backup prune --keep "$KEEP"; fi
---
# The stop hook reads the size of the StatefulSet.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rondo
  labels: {app.kubernetes.io/name: rondo}
rules:
- {apiGroups: [apps], resources: [statefulsets/scale], resourceNames: [rondo], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rondo
  labels: {app.kubernetes.io/name: rondo}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: rondo}
subjects:
- {kind: ServiceAccount, name: rondo}
---
# A DNS name for each pod. The founders find each other by these names before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: rondo-nodes
  labels: {app.kubernetes.io/name: rondo}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: rondo}
  ports:
  - {name: admin, port: 18379, targetPort: admin}
---
# The address for clients.
apiVersion: v1
kind: Service
metadata:
  name: rondo
  labels: {app.kubernetes.io/name: rondo}
spec:
  selector: {app.kubernetes.io/name: rondo}
  ports:
  - {name: cluster, port: 6379, targetPort: cluster}
  - {name: forward, port: 7379, targetPort: forward}
  - {name: sentinel, port: 26379, targetPort: sentinel}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rondo
  labels: {app.kubernetes.io/name: rondo}
spec:
  replicas: 3
  serviceName: rondo-nodes
  # No founder is ready before all founders run, so Kubernetes must start them together. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: rondo}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rondo
    spec:
      serviceAccountName: rondo
      # Service links would add variables such as RONDO_PORT, which look like settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      # The limit for handing over a node's data when scaling down.
      terminationGracePeriodSeconds: 7200
      # Two replicas on one machine would fail together.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {app.kubernetes.io/name: rondo}
      topologySpreadConstraints:
      - topologyKey: "topology.kubernetes.io/zone"
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app.kubernetes.io/name: rondo}
      containers:
      - name: rondo
        image: "registry.example.com/rondo:latest"
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        command: [sh, /etc/rondo/hooks/start]
        env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        - {name: POD_DOMAIN, value: rondo-nodes.$(POD_NAMESPACE).svc}
        - {name: RONDO_NAME, value: $(POD_NAME)}
        # Kubernetes 1.35 and later copy this label from the machine. Without the label, the node has no rack.
        - {name: RONDO_RACK, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
        - {name: RONDO_SENTINEL, value: "on"}
        # Cluster clients get the pod's DNS name, which survives a restart.
        - {name: RONDO_ADVERTISE, value: $(POD_NAME).$(POD_DOMAIN)}
        # Other nodes get its IP address, because DNS can still return the previous address when the pod starts.
        - {name: RONDO_PEER_ADVERTISE, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: RONDO_PEER_TLS, value: /etc/rondo/tls}
        - {name: RONDO_PEER_TLS_NAME, value: node.rondo.internal}
        - {name: RONDO_GOSSIP_KEY, valueFrom: {secretKeyRef: {name: "rondo", key: gossip-key}}}
        - {name: RONDO_REQUIREPASS, valueFrom: {secretKeyRef: {name: "rondo", key: password}}}
        ports:
        - {name: cluster, containerPort: 6379}
        - {name: forward, containerPort: 7379}
        - {name: peer, containerPort: 16379}
        - {name: gossip-tcp, containerPort: 17379}
        - {name: gossip-udp, containerPort: 17379, protocol: UDP}
        - {name: admin, containerPort: 18379}
        - {name: sentinel, containerPort: 26379}
        - {name: sentinel-data, containerPort: 27379}
        - {name: sentinel-read, containerPort: 28379}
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
        resources:
          limits:
            memory: 1Gi
          requests:
            cpu: 500m
            memory: 1Gi
        volumeMounts:
        - {name: data, mountPath: /var/lib/rondo}
        - {name: hooks, mountPath: /etc/rondo/hooks, readOnly: true}
        - {name: tls, mountPath: /etc/rondo/tls, readOnly: true}
      volumes:
      - {name: hooks, configMap: {name: rondo-hooks}}
      - {name: tls, secret: {secretName: "rondo-tls", defaultMode: 0440}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 10Gi}
# Checksum: ab21fa9064e7b82f
