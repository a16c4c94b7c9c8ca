// Package envelope packs the messages that one input causes into one wire.Envelope for each receiver. It is pure.
//
// The simulator uses it to send messages as release 0.4 does. See docs/design/network.md#envelopes.
package envelope
