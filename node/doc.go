// Package node assembles a running node from its settings. Start opens the store, finds or founds the ring, starts the core, and
// serves clients, metrics and the admin API. Stop shuts these parts down in the opposite order. Run does both.
//
// LimitMemory and LimitClients fit the settings to the machine. LimitMemory tunes the Go runtime, so only rondo server calls it.
package node
