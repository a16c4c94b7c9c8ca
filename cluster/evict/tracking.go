package evict

import (
	"encoding/binary"

	"github.com/rondokv/rondo/engine/object"
)

// Tracking reports whether the policy needs to know the uses of keys. If not, Read and Changed need not be called.
func (e *Evictor) Tracking() bool { return e.uses.Load() != nil }

// Read records that an operation has read the row under an engine key. found is false if there was no row.
func (e *Evictor) Read(key []byte, found bool, now object.HLC) {
	if uses := e.uses.Load(); uses != nil && (found || uses.Frequent()) && isKeyRow(key) {
		uses.Touch(useHash(key), ticksOf(now))
	}
}

// Changed records that a key was created or deleted. key is the engine key of its row.
func (e *Evictor) Changed(key []byte, created bool, now object.HLC) {
	switch uses := e.uses.Load(); {
	case uses == nil || uses.Frequent(): // a counter outlives its key, and Read has counted the miss
	case created:
		uses.Touch(useHash(key), ticksOf(now))
	default:
		uses.Forget(useHash(key))
	}
}

// Frequency returns the LFU counter of a key, as OBJECT FREQ does; false without an LFU policy. key is the engine key of its row, in any slot.
func (e *Evictor) Frequency(key []byte) (int, bool) {
	uses := e.uses.Load()
	if uses == nil || !uses.Frequent() {
		return 0, false
	}
	return uses.Counter(useHash(key), ticksOf(e.o.Now())), true
}

// IdleTime returns for how many ms a key has not been used, as OBJECT IDLETIME does; false if that is not tracked, or the key is not in the
// table. key is as for Frequency.
func (e *Evictor) IdleTime(key []byte, now object.HLC) (int64, bool) {
	uses := e.uses.Load()
	if uses == nil || uses.Frequent() {
		return 0, false
	}
	ticks, known := uses.SinceUse(useHash(key), ticksOf(now))
	return ticks * Tick, known
}

// fitUses makes, grows or drops the table of uses as the policy needs it. An LFU policy counts without a limit too, for OBJECT FREQ.
func (e *Evictor) fitUses(l *parsedLimit) {
	uses, keys := e.uses.Load(), int64(0)
	for db := range uint8(object.DBCount) {
		keys += e.o.Counts.Keys(db)
	}
	switch p := l.policy; {
	case !p.Frequent() && (!p.Recent() || l.Bytes <= 0):
		e.uses.Store(nil)
	case uses == nil || uses.Frequent() != p.Frequent():
		e.uses.CompareAndSwap(uses, NewUses(keys, p.Frequent()))
	case uses.Small(keys):
		e.uses.CompareAndSwap(uses, uses.Grown(keys))
	}
}

// ticksOf returns a time in the ticks of Uses.
func ticksOf(t object.HLC) int64 { return t.Millis() / Tick }

// useHash returns the hash by which the uses of a key are recorded, from the engine key of its row: its database and its key hash.
func useHash(key []byte) uint64 { return binary.BigEndian.Uint64(key[1:]) & (1<<48 - 1) }

// isKeyRow reports whether an engine key is that of a key's own row.
func isKeyRow(key []byte) bool {
	const database = 4 // bytes of the key of a database's row
	return key[0] == object.SpaceData && len(key) > database && object.KeyRowLen(key) == 0
}
