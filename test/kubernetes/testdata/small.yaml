# These values fit several clusters on one small machine.
image: {repository: localhost/rondo, pullPolicy: Never}
racks: {onePodPerMachine: false}
resources: {requests: {cpu: 50m, memory: 128Mi}}
