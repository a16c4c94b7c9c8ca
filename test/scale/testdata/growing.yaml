# The commands that may take more messages in a larger cluster. "each" is the limit for each further node, and a question counts as two messages.
# "Commands that ask all nodes" in docs/design/fanout.md has the same list for users.

- commands: [keys, scan, dbsize, randomkey]
  each: 8
  reason: any node may have keys

- commands: [flushdb, flushall]
  each: 16
  reason: each node is asked twice for its occupied partitions, and gets a tombstone

- commands: [sync]
  each: 112
  reason: each partition is read at two replicas, and on 24 nodes usually neither is the client's node

- commands: [info]
  each: 3
  reason: any node may have the only keys of a database

- commands: [keyinfo]
  each: 3
  reason: any node may have hints for the key

- commands: [client|list, client|kill, client|unblock, client|pause, client|unpause]
  each: 3
  reason: any node may have clients

- commands: [subscribe, psubscribe, unsubscribe, punsubscribe]
  each: 5
  reason: any node may have publishers

- commands: [pubsub|shardchannels]
  each: 3
  reason: the first call in five minutes fetches the shard subscriptions of all nodes

- commands: [script|load, script|flush, script|kill, function|kill]
  each: 3
  reason: any node may have or run a script

- commands: [function|load, function|restore, function|delete, function|flush, acl|setuser, acl|deluser, config|set, config|unset]
  each: 16
  reason: every node stores the catalog

- commands: [function|list, function|dump, function|stats]
  each: 3
  reason: they first fetch the changes that the node has missed
