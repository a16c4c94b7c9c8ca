package evict

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// Tracking reports whether the policy needs to know the uses of keys. If not, Used, Changed and Written need not be called.
func (e *Evictor) Tracking() bool { return e.uses.Load() != nil }

// Use is one use of a key by a command.
type Use struct {
	Key object.KeyRef
	// Found says that the key certainly existed. Other uses count only for keys that a replica knows, so missing keys take no memory.
	Found bool
}

// Used records uses by this node's clients. In a cluster, the replicas of the keys learn of them a moment later. It keeps no argument.
func (e *Evictor) Used(all []Use, slotOf func(object.KeyRef) object.Slot) {
	uses := e.uses.Load()
	if uses == nil {
		return
	}
	if e.o.Cluster.Alone() {
		now := ticksOf(e.o.Now())
		for _, use := range all {
			e.noteOf(use).recordIn(uses, now)
		}
		return
	}
	notes := make([]note, 0, 64)
	for _, use := range all {
		notes = append(notes, e.noteOf(use)|note(slotOf(use.Key))<<useHashBits)
	}
	e.relay.add(notes)
}

// noteOf returns the note of a use, without a slot.
func (e *Evictor) noteOf(use Use) note {
	var room [object.ScanKeyLen]byte
	n := note(useHash(object.AppendScanKey(room[:0], 0, use.Key.DB, e.o.Secret.KeyHash(use.Key.Name))))
	if use.Found {
		n |= noteFound
	}
	return n
}

func (n note) recordIn(uses *Uses, now int64) {
	if n&noteFound != 0 {
		uses.Touch(n.hash(), now)
	} else {
		uses.refresh(n.hash(), now)
	}
}

// Changed records that a key was created or deleted. key is the engine key of its row.
func (e *Evictor) Changed(key []byte, created bool, now object.HLC) {
	switch uses := e.uses.Load(); {
	case uses == nil:
	case !created:
		uses.Forget(useHash(key))
	case uses.Frequent():
		uses.add(useHash(key), ticksOf(now))
	default:
		uses.Touch(useHash(key), ticksOf(now))
	}
}

// Written records that an existing key was written. That is no use of a known key, since the write may be a repair. It makes a key known
// that was unused since the node started, so that the use by the write's command counts.
func (e *Evictor) Written(key []byte, now object.HLC) {
	if uses := e.uses.Load(); uses != nil {
		uses.add(useHash(key), ticksOf(now))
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
	for db := range uint8(e.o.Counts.Databases()) {
		keys += e.o.Counts.Keys(db)
	}
	switch p := l.policy; {
	case !p.Frequent() && (!p.Recent() || l.Bytes <= 0):
		e.uses.Store(nil)
	case uses == nil || uses.Frequent() != p.Frequent():
		e.uses.CompareAndSwap(uses, newUses(keys, p.Frequent(), e.o.UsesBytes))
	case uses.Small(keys):
		e.uses.CompareAndSwap(uses, uses.Grown(keys))
	}
}

// agePause is the time between calls of Uses.Age.
const agePause = 10 * time.Second

// ageUses ages the table of uses until ctx ends. It runs beside eviction, because writers must not wait for the visit of a large table.
func (e *Evictor) ageUses(ctx context.Context) {
	for stdx.Sleep(ctx, agePause) == nil {
		if uses := e.uses.Load(); uses != nil {
			uses.Age(ticksOf(e.o.Now()))
		}
	}
}

// ticksOf returns a time in the ticks of Uses.
func ticksOf(t object.HLC) int64 { return t.UnixMilli() / Tick }

const (
	useHashBits = 48
	useHashMask = 1<<useHashBits - 1
)

// useHash returns the hash by which the uses of a key are recorded, from the engine key of its row: its database and its key hash.
func useHash(key []byte) uint64 { return binary.BigEndian.Uint64(key[1:]) & useHashMask }
