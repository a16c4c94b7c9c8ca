package object

import "testing"

// Replicas that differ only in tombstones where nothing lives give one digest of a run. Elsewhere tombstones count.
func TestDigestOfARun(t *testing.T) {
	secret := Secret{K0: 1, K1: 2}
	digest := func(low string, subs ...string) uint64 {
		k := KeyState{Row: KeyRow{HasElements: true}, Runs: []Run{{From: []byte{1}, To: []byte{2}, Low: []byte(low)}}}
		for _, sub := range subs {
			k.Elements = append(k.Elements, ElementState{Sub: []byte(sub), Row: ElementRow{Stamp: Stamp{HLC: HLC(sub[1]), Node: 1, Inc: 1}, Tombstone: true}})
		}
		return k.Digest(secret)
	}
	if digest("\x01m", "\x01a") != digest("\x01m") || digest("\x01m", "\x01a", "\x01x") != digest("\x01m", "\x01x") {
		t.Error("a tombstone where nothing lives counts")
	}
	if digest("\x01m", "\x01x") == digest("\x01m") || digest("\x01", "\x01a") == digest("\x01") {
		t.Error("a tombstone elsewhere does not count")
	}
}
