// Package envelope packs the messages that one input causes into one wire.Envelope for each receiver. It is pure.
//
// An input is a client's command, a phase of two-phase commit, the envelopes of one read from a link, or one commit of the disk.
// The node and the simulator decide where an input ends. See docs/design/network.md#envelopes.
package envelope
