package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

const (
	sweepInterval = 100 * time.Millisecond
	sweepBackoff  = 10 * time.Second      // after an error
	sweepHurry    = 10 * time.Millisecond // the shortest pause, while there is more to do
	sweepBatch    = 2000                  // rows that one pass checks
	sweepCalls    = 128                   // operations that a pass has under way at once
)

// sweep removes expired keys and fields, on a standalone node and in a cluster alike. Reads never show them, so it only frees their space,
// corrects the counts and notifies clients.
func (n *Node) sweep(ctx context.Context) {
	timer := time.NewTimer(sweepInterval)
	defer timer.Stop()
	var after []byte
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		s, begun, pause := sweepPass{node: n}, time.Now(), sweepInterval
		keys, next, err := n.store.ExpiredCandidates(n.NowMillis(), after, sweepBatch)
		if err != nil {
			err = fmt.Errorf("find expired rows: %w", err)
		}
		switch err = errors.Join(err, s.run(ctx, keys)); {
		case err != nil && ctx.Err() == nil:
			n.log.Error("expired keys not removed", "error", err)
			pause = sweepBackoff
		case next != nil && s.changed:
			pause = min(max(time.Since(begun), sweepHurry), sweepInterval)
		}
		after = next
		timer.Reset(pause)
	}
}

// sweepPass removes the rows that one call of Store.ExpiredCandidates has found.
type sweepPass struct {
	node    *Node
	calls   []*Call  // started, not finished
	batches []stored // of dropCovered
	changed bool     // something was removed
}

// run removes candidates, which are engine keys in ascending order. A row that cannot be read does not stop the others.
func (s *sweepPass) run(ctx context.Context, candidates [][]byte) (first error) {
	for len(candidates) > 0 && ctx.Err() == nil {
		some := nextOfOneKey(candidates)
		if err := s.remove(some); first == nil {
			first = err
		}
		if candidates = candidates[len(some):]; len(s.calls) == sweepCalls {
			s.finish()
		}
	}
	s.finish()
	return errors.Join(first, settleAll(s.batches))
}

// nextOfOneKey returns the first candidate if it is a key row, and else the first few fields of one key.
func nextOfOneKey(candidates [][]byte) [][]byte {
	owner, n := candidates[0][:object.KeyRowLen(candidates[0])], 1
	for len(owner) > 0 && n < min(len(candidates), dynamo.MaxExpiryFields) && bytes.HasPrefix(candidates[n], owner) {
		n++
	}
	return candidates[:n]
}

// remove starts the operation for a key row, or for fields of one key, if this node is the primary.
func (s *sweepPass) remove(rows [][]byte) error {
	n := s.node
	rk, err := object.ParseRowKey(rows[0])
	if err != nil {
		return fmt.Errorf("key of an expired row: %w", err)
	}
	p, owner := n.partitionOf(rk.Slot), rows[0][:len(rows[0])-len(rk.Sub)]
	if rk.Database || p.unreadable != nil {
		return nil
	}
	p.mu.Lock()
	if len(rk.Sub) == 0 {
		rows, err = s.dropCoveredExpiryLocked(p, owner, rk.Ref.DB)
	} else {
		rows, err = s.dropCoveredFieldsLocked(p, owner, rk.Ref.DB, rows)
	}
	p.mu.Unlock()
	if err != nil || len(rows) == 0 || !n.isPrimary(rk.Slot) {
		return err
	}
	op := &expiryOp{part: p}
	if op.Key[0] = rk.Ref; len(rk.Sub) > 0 {
		for _, row := range rows {
			op.Fields = append(op.Fields, row[len(owner):])
		}
	}
	c := new(Call)
	c.Op, c.Slot, c.Write, c.aside = op, rk.Slot, true, true
	n.Start(c)
	s.calls = append(s.calls, c)
	return nil
}

// finish waits for the operations. The next pass finds again what has failed.
func (s *sweepPass) finish() {
	s.node.Finish(s.calls)
	for _, c := range s.calls {
		s.changed = s.changed || c.Err == nil
	}
	s.calls = s.calls[:0]
}

// An expiry that a tombstone covers is no expiry to any operation, but the store would offer its row again and again. Each replica drops it by
// itself: what a tombstone covers is in no digest, and may leave the disk at once.

// dropCoveredExpiryLocked drops the expiry of a key that a flush has deleted. Otherwise it returns the key.
func (s *sweepPass) dropCoveredExpiryLocked(p *partition, key []byte, db uint8) (left [][]byte, err error) {
	left = [][]byte{key}
	if p.tombstoneLocked(db).IsZero() {
		return left, nil
	}
	batches, err := p.rewriteLocked(key, func(k *object.KeyState) bool {
		if k.Row.DropCoveredExpiry(k.Database) {
			left = nil
		}
		return left == nil
	})
	s.batches, s.changed = append(s.batches, batches...), s.changed || left == nil
	return left, err
}

// dropCoveredFieldsLocked drops the expiries of fields that were deleted with their key, and returns the other fields.
func (s *sweepPass) dropCoveredFieldsLocked(p *partition, owner []byte, db uint8, fields [][]byte) (left [][]byte, err error) {
	k, _, err := p.keyLocked(owner, db)
	clear := object.MaxOf(k.Database, k.Row.Tombstone)
	if err != nil || clear.IsZero() {
		return fields, err
	}
	var writes []object.Write
	for _, key := range fields {
		var e object.ElementRow
		row, err := p.node.store.Get(nil, key)
		if err == nil && row != nil {
			err = e.DecodeRow(row)
		}
		switch rest := e.Under(clear); {
		case err != nil:
			return nil, err
		case e.Key == nil: // it was removed or overwritten meanwhile
		case clear.Before(e.Key.Expiry.Stamp):
			left = append(left, key)
		case rest.IsZero():
			writes = append(writes, object.Write{Key: key})
		default:
			writes = append(writes, object.Write{Key: key, Row: rest.AppendRow(nil)})
		}
	}
	if len(writes) == 0 {
		return left, nil
	}
	commit, err := p.node.store.ApplyFreeing(writes)
	if err != nil {
		return nil, err
	}
	s.batches, s.changed = append(s.batches, stored{p, commit, p.core.Batch(writes)}), true
	return left, nil
}
