# A Rondo cluster of three pods, for Kubernetes 1.28 or later. It needs your image, and the Secrets rondo and rondo-tls.
# docs/kubernetes.md explains how to create them, and how to scale. Generated from deploy/helm/rondo by "make manifest".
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
kind: ServiceAccount
metadata:
  name: rondo-controller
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
  start: |
    # Pods 0 to 2 found the ring. Any other pod joins it, and so does a founder that has lost its volume.
    # With the argument check, the script starts no node. It checks the upgrade of the StatefulSet that $STATEFULSET names.
    set -eu
    # The first process of a container ignores a signal that it does not handle. An interrupted check must not pass.
    if [ "${1:-}" != check ]; then trap 'exit 0' TERM; fi
    account=/var/run/secrets/kubernetes.io/serviceaccount
    api() { curl -fsS -m 10 --retry 2 --cacert $account/ca.crt -H "Authorization: Bearer $(cat $account/token)" "https://kubernetes.default.svc/$1?pretty=false"; }
    ordinal=${POD_NAME##*-} founders='' member=''
    # The controller takes a pod's release from the chart. Pods of earlier charts lack the variable.
    if [ -n "${CHART_RELEASE:-}" ] && ! rondo version | grep -qF "rondo $CHART_RELEASE."; then
      echo "the chart needs an image of release $CHART_RELEASE, but this image has $(rondo version). Change the image, or clear image.tag" >&2
      exit 1
    fi
    # USER_0 is a JSON object without a password. The hash of USER_0_PASSWORD completes it, and needs no quoting.
    i=0 users='' user='' password=''
    export RONDO_USERS="[]" # so that the removal of the last user counts
    while eval "user=\${USER_$i:-}" && [ -n "$user" ]; do
      eval "password=\${USER_${i}_PASSWORD:?is empty: put the password into the Secret}"
      users="$users${users:+,}${user%?},\"hash\":\"$(printf %s "$password" | sha256sum | cut -c 1-64)\"}"
      export RONDO_USERS="[$users]"
      i=$((i + 1))
    done
    if [ "${1:-}" = check ]; then
      set -- --stopped
      for i in 2 1 0; do
        host=$STATEFULSET-$i.$POD_DOMAIN:18379
        if curl -fs -m 5 "http://$host/healthz" >/dev/null; then set -- --addr "$host"; fi
      done
      if [ "$1" = --stopped ]; then
        answer=$(api "apis/apps/v1/namespaces/$POD_NAMESPACE/statefulsets/$STATEFULSET")
        if printf %s "$answer" | grep -q '"readyReplicas"'; then
          echo "cannot reach the nodes. Allow pods with the label app.kubernetes.io/name: $STATEFULSET-check to reach their port 18379" >&2
          exit 1
        fi
      fi
      exec rondo upgrade check "$@"
    fi
    # Scaling down keeps the volume. A node that is no longer a member has noted that in its directory, and the pod begins again as a new node.
    if [ -e "$RONDO_DIR/LEFT" ] || [ -e "$RONDO_DIR/REMOVED" ]; then touch "$RONDO_DIR.joins"; fi
    if [ -e "$RONDO_DIR/LEFT" ]; then
      echo "the node on this volume has left the cluster: deleting its directory"
      mv "$RONDO_DIR" "$RONDO_DIR.left"
    elif [ -e "$RONDO_DIR/REMOVED" ]; then
      kept=$RONDO_DIR.removed-$(date +%s)
      echo "the node on this volume was removed before it had handed over its data. That data stays in $kept until you delete it"
      mv "$RONDO_DIR" "$kept"
    fi
    rm -rf "$RONDO_DIR.left"
    while [ "$ordinal" -ge 3 ] && [ ! -d "$RONDO_DIR" ] &&
      api "apis/apps/v1/namespaces/$POD_NAMESPACE/statefulsets/${POD_NAME%-*}" | grep -q "\"rondo/surplus\":\"[^\"]*${POD_NAME}[ \"]"; do
      echo "the cluster is shrinking, so this pod starts no new node"
      sleep 3
    done
    # Founders that have all left must not found an empty cluster behind the same Service.
    if [ -e "$RONDO_DIR.joins" ]; then member=yes; fi
    # A member without a quorum passes the first check, and a member with a full disk passes the second.
    serves() { curl -fs -m 2 "http://$1/readyz" || curl -fs -m 2 "http://$1/quorumz"; }
    for i in 0 1 2; do
      host=${POD_NAME%-*}-$i.$POD_DOMAIN
      founders=$founders${founders:+,}$host:17379
      if [ "$ordinal" -lt 3 ] && [ -z "$member" ] && [ "$i" != "$ordinal" ] && serves "$host:18379" >/dev/null; then member=yes; fi
    done
    if [ -n "${RACK_LABEL:-}" ]; then
      RONDO_RACK=$(api "api/v1/nodes/$MACHINE" | sed -n 's|.*"labels":{[^}]*"'"$RACK_LABEL"'":"\([^"]*\)".*|\1|p')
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
    export RONDO_REPLACE="$RONDO_ADVERTISE:6379"
    exec rondo server --join "$founders"
  stop: |
    # Keeps the node running until the controller releases this pod: after the handover, or when it is this pod's turn to restart.
    set -u
    admin() { rondo admin "$@" --config /etc/rondo/hooks/admin.yml; }
    account=/var/run/secrets/kubernetes.io/serviceaccount
    api() { curl -s -m 5 --cacert $account/ca.crt -H "Authorization: Bearer $(cat $account/token)" "https://kubernetes.default.svc/$1?pretty=false"; }
    number() { printf %s "$statefulset" | sed -n "s|.*$1\([0-9]*\).*|\1|p"; }
    listed() { printf %s "$statefulset" | grep -q "\"rondo/$1\":\"[^\"]*${POD_UID:-none}"; }
    runs() { curl -s -m 2 --noproxy '*' -o /dev/null http://127.0.0.1:18379/healthz; [ $? != 7 ]; }
    case $(api "api/v1/namespaces/$POD_NAMESPACE/pods/$POD_NAME") in
    *'"deletionTimestamp"'*) ;;
    *'"kind":"Pod"'*) exit 0 ;; # the machine shuts down, or a probe has failed
    esac
    statefulset='' heartbeat='' heard=$(date +%s)
    while [ -z "${STANDALONE:-}" ] && runs; do
      # While Kubernetes does not answer, its last answer stands.
      answer=$(api "apis/apps/v1/namespaces/$POD_NAMESPACE/statefulsets/${POD_NAME%-*}")
      case $answer in
      *'"code":401'* | *'"code":404'* | *'"deletionTimestamp":"'*) exit 0 ;; # uninstalled
      *'"kind":"StatefulSet"'*) statefulset=$answer ;;
      esac
      replicas=$(number '"spec":{"replicas":') first=$(number '"ordinals":{"start":') previous=$heartbeat
      heartbeat=$(number '"rondo/heartbeat":"')
      if [ "$replicas" = 0 ] || listed released; then exit 0; fi
      if listed held && [ "$heartbeat" != "$previous" ]; then heard=$(date +%s); fi
      if [ $(($(date +%s) - heard)) -ge 30 ]; then # no controller runs, or it cannot reach the nodes
        if [ "${replicas:-0}" -ge 3 ] && [ "${POD_NAME##*-}" -ge $((${first:-0} + replicas)) ]; then
          admin node leave
        else
          admin ring wait --healthy --timeout 2m
          exit
        fi
      fi
      sleep 2
    done
  backup: |
    # The command must follow the backup on one node, so it cannot use the Service.
    set -eu
    # If no node has a quorum, any node that is ready will do.
    for check in quorumz readyz; do
      for i in 0 1 2; do
        node=$STATEFULSET-$i.$POD_DOMAIN:18379
        if curl -fs -m 5 "http://$node/$check" >/dev/null; then break 2; fi
      done
    done
    # Another cluster may back up to the same repository in the same second.
    name=cron-$(date -u +%Y%m%dT%H%M%SZ)-$(tr -dc 0-9 </dev/urandom | head -c 6)
    tls=/etc/rondo/client-tls
    if [ -e $tls/tls.key ]; then set -- --cert $tls/tls.crt --key $tls/tls.key; fi
    rondo admin backup --addr "$node" "$@" "$name"
    if [ "$KEEP" -gt 0 ]; then rondo backup prune --keep "$KEEP" --like "$name"; fi
---
# The hooks read their own pod, and the controller's decisions in the StatefulSet.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rondo
  labels: {app.kubernetes.io/name: rondo}
rules:
- {apiGroups: [apps], resources: [statefulsets], resourceNames: [rondo], verbs: [get]}
- {apiGroups: [""], resources: [pods], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rondo-controller
  labels: {app.kubernetes.io/name: rondo}
rules:
- {apiGroups: [apps], resources: [statefulsets], resourceNames: [rondo], verbs: [list, watch, patch]}
- {apiGroups: [""], resources: [pods], verbs: [list, watch, create, delete]}
- {apiGroups: [""], resources: [events], verbs: [create]}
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
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rondo-controller
  labels: {app.kubernetes.io/name: rondo}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: rondo-controller}
subjects:
- {kind: ServiceAccount, name: rondo-controller}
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
kind: Deployment
metadata:
  name: rondo-controller
  labels: {app.kubernetes.io/name: rondo}
spec:
  # The default strategy keeps the old controller while a new image cannot start. Two controllers at once do no harm.
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: rondo-controller}
  template:
    metadata:
      labels: {"app.kubernetes.io/name":"rondo-controller"}
    spec:
      serviceAccountName: rondo-controller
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
      containers:
      - name: controller
        image: "registry.example.com/rondo:0.10.0"
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        command: [rondo-controller]
        args:
        - --namespace=$(POD_NAMESPACE)
        - --statefulset=rondo
        - --password-file=/etc/rondo/secret/password
        - --dns-cache=30s
        env:
        - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 10m
            memory: 32Mi
        volumeMounts:
        - {name: secret, mountPath: /etc/rondo/secret, readOnly: true}
      volumes:
      - {name: secret, secret: {secretName: "rondo", items: [{key: password, path: password}], defaultMode: 0440}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rondo
  labels: {app.kubernetes.io/name: rondo}
  annotations: {"rondo/halted":""}
spec:
  replicas: 3
  minReadySeconds: 30
  serviceName: rondo-nodes
  # No founder is ready before all founders run, so Kubernetes must start them together. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  # Pauses the rollout until the controller has checked an upgrade from a release before 0.10. The controller then sets the partition to 0.
  # If a tool would undo that change, remove updateStrategy once the pods run this release.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1000000}}
  selector:
    matchLabels: {app.kubernetes.io/name: rondo}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rondo
      annotations: {"rondo/release":"0.10","rondo/settings":"{}"}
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
      # After kubectl scale, a surplus pod has this long for its handover. The controller then starts it again.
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
        image: "registry.example.com/rondo:0.10.0"
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        command: [sh, /etc/rondo/hooks/start]
        env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        - {name: POD_DOMAIN, value: rondo-nodes.$(POD_NAMESPACE).svc}
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: CHART_RELEASE, value: "0.10"}
        - {name: STATEFULSET, value: rondo}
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
        - {name: chart, mountPath: /etc/rondo/hooks, readOnly: true}
        - {name: tls, mountPath: /etc/rondo/tls, readOnly: true}
      volumes:
      - name: chart
        projected:
          sources:
          - configMap:
              name: rondo-hooks
              items: [{key: start, path: start}, {key: stop, path: stop}, {key: backup, path: backup}, {key: admin.yml, path: admin.yml}]
          - downwardAPI:
              items: [{path: rondo.yml, fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['rondo/settings']"}}]
      - {name: tls, secret: {secretName: "rondo-tls", defaultMode: 0440}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 10Gi}
# Checksum: 401781a81de33fac
