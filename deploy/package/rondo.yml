# Settings of this Rondo node. "man rondo-server" lists all settings.
# To check this file: sudo rondo config check --config /etc/rondo/rondo.yml
# As it is, the file starts a standalone node that only this machine can reach.

dir: /var/lib/rondo

# To serve other machines, write this machine's address here, and set a password.
# The node also listens on this port plus 1000, 10000, 11000 and 12000.
listen: 127.0.0.1:6379
#requirepass: "choose one"

# For clients with Sentinel support: also listen on the port plus 20000, 21000 and 22000.
#sentinel: on

# For a new cluster, "rondo cert create" writes this file and a certificate for each node.
# Set founders or join before the first start. Otherwise the node begins a ring of its own.
#founders: 10.0.0.1:17379,10.0.0.2:17379,10.0.0.3:17379
#join: 10.0.0.1:17379

# By default the node uses up to 80 % of the machine's memory.
#memory.limit: 4gb
