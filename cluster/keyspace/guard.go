package keyspace

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// errNotNow says that a replica's rows must not count for a question, but may count for a later one.
var errNotNow = errors.New("keyspace: the ring is changing, or a transaction is unfinished")

// Registers shows the transactions that are under way at this node. Any goroutine may call it.
type Registers interface {
	// OpenEntries returns the transactions of a slot's partition whose rows this node has not stored yet. missed says that the node
	// may lack the rows of a transaction that has left the register since a time.
	OpenEntries(slot object.Slot, since object.HLC) (open []object.Stamp, missed bool)
}

// slotRange is the slots from first up to end, which is excluded.
type slotRange struct{ first, end uint64 }

// guard is the part of a question by which a replica decides whether its rows may count.
type guard struct {
	epoch ring.Epoch // of the asking node
	began object.HLC // when the command began; 0 if its level does not wait for transactions
}

func (g guard) append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(g.epoch)), uint64(g.began))
}

func readGuard(r *codec.Reader) guard {
	return guard{epoch: ring.Epoch(r.Uint64()), began: object.HLC(r.Uint64())}
}

// fenced reports whether a slot has moved since the asking node's epoch. Call it after reading, since a former owner deletes its rows.
func (g guard) fenced(r *ring.Ring, slot uint64) bool {
	return r.Since(r.PartitionOf(ring.Slot(slot))) > g.epoch
}

// transactionWait is how long a replica waits for the rows of transactions.
const transactionWait = time.Second

// awaitTransactions waits for the rows of the transactions that are open now, because their clients may have been answered. It returns
// the slots in whose partitions rows may still be missing.
func (g guard) awaitTransactions(registers Registers, slots []uint64) (unsure map[uint64]bool) {
	if g.began == 0 {
		return nil
	}
	unsure, awaited := map[uint64]bool{}, map[uint64][]object.Stamp{}
	for _, slot := range slots {
		switch open, missed := registers.OpenEntries(object.Slot(slot), g.began); {
		case missed:
			unsure[slot] = true
		case len(open) > 0:
			awaited[slot] = open
		}
	}
	deadline := time.Now().Add(transactionWait)
	for slot, left := range awaited {
		for len(left) > 0 && !unsure[slot] {
			open, missed := registers.OpenEntries(object.Slot(slot), g.began)
			left = slices.DeleteFunc(left, func(s object.Stamp) bool { return !slices.Contains(open, s) })
			switch waits := len(left) > 0; {
			case missed, waits && time.Now().After(deadline):
				unsure[slot] = true
			case waits:
				time.Sleep(time.Millisecond)
			}
		}
	}
	return unsure
}
