# Three Rondo nodes on one machine. Start them with:
#   RONDO_REQUIREPASS=secret docker compose up --build --wait
# docs/install.md says how to connect.
name: rondo

x-node: &node
  image: rondo
  pull_policy: never # the service certs builds it
  depends_on:
    certs: {condition: service_completed_successfully}
  environment:
    RONDO_REQUIREPASS: ${RONDO_REQUIREPASS:?choose a password}
    # The certificates name the containers, not 127.0.0.1. So clients on the host connect without TLS.
    RONDO_TLS_REQUIRED: "no"
    RONDO_TLS_ADMIN_REQUIRED: "no"
  healthcheck:
    test: [CMD, curl, -fsS, "http://127.0.0.1:18379/readyz"]
    interval: 5s
    start_period: 10m
  restart: unless-stopped
  stop_grace_period: 1m
  # The node sizes its caches by this limit.
  mem_limit: 1g
  user: "10001:10001"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  # Writes the certificates, the gossip key and each node's configuration, once.
  certs:
    image: rondo
    pull_policy: build
    build: {context: ../.., dockerfile: deploy/container/Dockerfile}
    user: "10001:10001"
    entrypoint: [sh, -c]
    command: ["test -e /etc/rondo/ring/nodes/rondo3/rondo.yml || rondo cert create --out /etc/rondo/ring rondo1 rondo2 rondo3"]
    volumes: ["certs:/etc/rondo"]

  rondo1:
    <<: *node
    hostname: rondo1
    command: [server, --config, /etc/rondo/ring/nodes/rondo1/rondo.yml]
    volumes: ["certs:/etc/rondo:ro", "data1:/var/lib/rondo"]
    ports: ["127.0.0.1:7379:7379", "127.0.0.1:18379:18379"]
  rondo2:
    <<: *node
    hostname: rondo2
    command: [server, --config, /etc/rondo/ring/nodes/rondo2/rondo.yml]
    volumes: ["certs:/etc/rondo:ro", "data2:/var/lib/rondo"]
    ports: ["127.0.0.1:7380:7379"]
  rondo3:
    <<: *node
    hostname: rondo3
    command: [server, --config, /etc/rondo/ring/nodes/rondo3/rondo.yml]
    volumes: ["certs:/etc/rondo:ro", "data3:/var/lib/rondo"]
    ports: ["127.0.0.1:7381:7379"]

volumes:
  certs:
  data1:
  data2:
  data3:
