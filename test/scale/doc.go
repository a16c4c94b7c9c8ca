// Package scale measures how the cost of one node changes with its keys (make growth) and with its processors (make contention).
// It also measures a ring of many nodes (make ring, make scale-out), and background work (make rates, make large-nodes).
// The tests print times and assert only that replies and values are right. They need Linux.
//
// The environment sets their size: KEYS, TURN (seconds of each load), KILLS for growth and ROUNDS for contention; NODES, SLOTS (of a
// partition) and IDLE (seconds) for ring; KEYS and VALUE (bytes) for rates; PEERS, CLIENTS (of a node), ROUNDS and TURN for scale-out.
//
// TestMessages (make messages) has limits: it fails if a command needlessly takes more messages in a larger cluster.
package scale
