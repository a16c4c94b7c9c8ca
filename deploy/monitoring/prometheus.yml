# An example configuration for Prometheus. Paths are relative to this file.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

# Each cluster, and each standalone node, needs a job of its own. The targets are the admin ports of the nodes.
scrape_configs:
# A cluster whose admin ports use TLS. ca.crt is the authority that signed the certificates of the nodes.
- job_name: rondo
  scheme: https
  tls_config:
    ca_file: ca.crt
  # Only the metrics by user need a login. The user needs no rights.
  # basic_auth: {username: prometheus, password_file: rondo-password}
  static_configs:
  - targets: ["10.0.0.1:18379", "10.0.0.2:18379", "10.0.0.3:18379"]

# A standalone node without TLS.
- job_name: rondo-standalone
  static_configs:
  - targets: ["10.0.1.1:18379"]
