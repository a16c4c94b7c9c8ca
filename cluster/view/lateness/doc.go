// Package lateness finds the peers that have stopped answering, long before their links go down.
//
// A peer is overdue while it owes a reply, answers nothing at all, and another peer does answer. It stays late for a while after that.
//
//	prompt ── silent for half the limit ──> probed ── silent for the limit ──> overdue ── any reply ──> late ── the hold ends ──> prompt
//
// A verdict is only a guess, and no guarantee depends on it. See docs/design/network.md#late-peers.
package lateness
