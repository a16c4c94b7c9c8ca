package hint

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Hints are bounded by the bytes of all partitions together (Host.HintRoom), and by how long a node has taken none
// (Limits.HintWindow). Past a bound no more are kept for it, and the partition takes note that only comparing all rows will bring
// that node in sync.
//
// A hint that an ack counts (ANY, SLOPPY) is never dropped, for it may be all that there is of the write: past the window it is
// kept all the same, and where there is no room the write is refused.

// Store keeps rows for owners that have missed writes, and replays them when these owners are back.
type Store struct {
	*local.Env
	targets    []hintTarget // the nodes that hints may be kept for, in the order of their ids
	replays    []*replay    // batches of hints on their way to their nodes
	nextReplay timing.Time  // when hints may be sent next
}

// NewStore returns an empty store. Load finds the hints that the node has kept before.
func NewStore(en *local.Env) Store { return Store{Env: en} }

// hintTarget is a node that hints are kept for.
type hintTarget struct {
	node object.NodeID
	// since is about when it last took hints, or, if it has not, the stamp of the first.
	since object.HLC
	// cursor is the key behind the last batch that it has answered; nil: begin with the first hint.
	cursor []byte
	// outage says that some hints are from a time when the node was down or impaired, or from before this node's start.
	outage bool
	timer  replayTimer
	// unackedAt is when the last batch was sent; 0 once the node has taken it.
	unackedAt timing.Time
	// mayBeDone says that the node has just taken a batch with no hint behind it.
	mayBeDone bool
	// storedIn is the store's batch with the latest hint.
	storedIn uint64
}

// Empty reports whether no hints are kept.
func (hs *Store) Empty() bool { return len(hs.targets) == 0 }

// Nodes returns the nodes for which hints may be kept.
func (hs *Store) Nodes() (ids []object.NodeID) {
	for i := range hs.targets {
		ids = append(ids, hs.targets[i].node)
	}
	return ids
}

// KeepsFor reports whether hints may be kept for a node.
func (hs *Store) KeepsFor(id object.NodeID) bool { return hs.target(id) != nil }

// HasBacklog reports whether hints are kept for any node that was down or impaired.
func (hs *Store) HasBacklog() bool {
	return slices.ContainsFunc(hs.targets, func(h hintTarget) bool { return h.outage })
}

// Behind reports whether a node lacks writes from a time when it was down or impaired.
func (hs *Store) Behind(id object.NodeID) bool {
	h := hs.target(id)
	return h != nil && h.outage || slices.Contains(hs.OutOfSync.Nodes, id)
}

// Spares reports whether an owner is left out where possible: it is impaired, and has missed a write. A slow owner that keeps up gets all writes.
func (hs *Store) Spares(id object.NodeID) bool {
	return hs.LacksRows(id) && hs.PeerState(id).Sickness.Impaired() && hs.HealthyMajority()
}

// LacksRows reports whether a node is known to have missed writes: hints are kept for it here, or are no more.
func (hs *Store) LacksRows(node object.NodeID) bool {
	return hs.target(node) != nil || slices.Contains(hs.OutOfSync.Nodes, node)
}

// Accepts reports whether a Write's rows are within the bounds of what is kept for a node. A fill is not: repair brings its rows.
func (hs *Store) Accepts(target object.NodeID, m *wire.Write) bool {
	if !hs.Host.HintRoom() || slices.ContainsFunc(m.Rows, func(r wire.Row) bool { return object.IsPiece(r.Sub) }) {
		return false
	}
	h := hs.target(target)
	return m.Acks || h == nil || timing.Time(m.Stamp.HLC.UnixMilli()-h.since.UnixMilli())*timing.Millisecond <= hs.Opts.Limits.HintWindow
}

// Drop takes note that a node will lack rows.
func (hs *Store) Drop(target object.NodeID, m *wire.Write) {
	hs.Stats.HintsDropped += uint64(len(m.Rows))
	hs.OutOfSync.Add(target)
}

func (hs *Store) target(target object.NodeID) *hintTarget {
	i := slices.IndexFunc(hs.targets, func(h hintTarget) bool { return h.node == target })
	if i < 0 {
		return nil
	}
	return &hs.targets[i]
}

func (hs *Store) addTarget(target object.NodeID, since object.HLC) {
	at, _ := slices.BinarySearchFunc(hs.targets, target, func(h hintTarget, id object.NodeID) int { return cmp.Compare(h.node, id) })
	hs.targets = slices.Insert(hs.targets, at, hintTarget{node: target, since: since})
}

// put adds to the batch that a hint changes from one row to another; nil for none.
func (hs *Store) put(key, from, to []byte) {
	change := len(to) - len(from)
	if from == nil {
		change += len(key)
	}
	if to == nil {
		change -= len(key)
	}
	hs.Out.Put(key, to)
	hs.Out.Ready.Hints = append(hs.Out.Ready.Hints, local.HintChange{Key: key, Bytes: change})
}

// LostHints returns for whom the hints among writes are, one for each.
func LostHints(writes []object.Write) (targets []object.NodeID) {
	for i := range writes {
		if target, ok := object.ParseHintPrefix(writes[i].Key); ok && writes[i].Row != nil {
			targets = append(targets, target)
		}
	}
	return targets
}

// hintedAt returns the stamp of a hint as stored; zero of one that cannot be read.
func hintedAt(key, row []byte) object.HLC {
	k, err := object.ParseRowKey(key[object.HintPrefixLen:])
	if err != nil {
		return 0
	}
	switch {
	case len(k.Sub) > 0:
		var e object.ElementRow
		if e.DecodeRow(row) == nil {
			return e.Stamp.HLC
		}
	case k.Database:
		var d object.DatabaseRow
		if d.DecodeRow(row) == nil {
			return d.Tombstone.HLC
		}
	default:
		var r object.KeyRow
		if r.DecodeRow(row) == nil {
			return r.Version().HLC
		}
	}
	return 0
}

// Hints are rows under 'h' | node u64 | the row's engine key, merged by key: a thousand writes of one key are one hint.

// Merge merges the rows of a Write into the hints for a node.
func (hs *Store) Merge(target object.NodeID, m *wire.Write) error {
	for i := range m.Rows {
		r := &m.Rows[i]
		key := object.AppendHintPrefix(nil, target)
		if r.Database {
			key = hs.AppendDatabaseKey(key, r.Ref.DB)
		} else {
			key = object.AppendRowKey(key, hs.Opts.Secret, m.Slot, r.Ref, r.Sub)
		}
		have, err := hs.Host.Get(nil, key)
		if err != nil {
			return fmt.Errorf("read hint: %w", err)
		}
		row, err := mergeRow(have, r)
		if err != nil {
			return fmt.Errorf("merge hint: %w", err)
		}
		if have == nil || !bytes.Equal(have, row) {
			hs.put(key, have, row)
			hs.Stats.HintsStored++
		}
	}
	if hs.target(target) == nil {
		since := m.Stamp.HLC
		if since == 0 {
			since = hs.Host.Now()
		}
		hs.addTarget(target, since)
	}
	hs.target(target).storedIn = hs.Out.Applied
	if p := hs.PeerState(target); !p.Alive || p.Sickness.Impaired() {
		hs.target(target).outage = true
	}
	return nil
}

// mergeRow merges a row on the wire into the encoded row that is there, if any.
func mergeRow(have []byte, in *wire.Row) ([]byte, error) {
	if have == nil {
		return in.Bytes, nil
	}
	switch {
	case len(in.Sub) > 0:
		a, b := hintedElement{kind: in.Sub[0]}, hintedElement{}
		return mergeEncoded(&a, &b, have, in.Bytes)
	case in.Database:
		later, err := local.LaterTombstone(in.Bytes, have)
		if later {
			return in.Bytes, nil
		}
		return have, err
	}
	var a, b object.KeyRow
	return mergeEncoded(&a, &b, have, in.Bytes)
}

// hintedElement is an element row that knows the rule of its merge.
type hintedElement struct {
	object.ElementRow
	kind byte
}

// Merge implements encodedRow.
func (e *hintedElement) Merge(in *hintedElement) (lost bool, err error) {
	return e.MergeAs(e.kind, &in.ElementRow)
}

// encodedRow is a row of one kind, T itself behind its pointer.
type encodedRow[T any] interface {
	DecodeRow([]byte) error
	Merge(T) (lost bool, err error)
	AppendRow([]byte) []byte
}

// mergeEncoded merges two encoded rows of one kind. a and b are room to decode them.
func mergeEncoded[T encodedRow[T]](a, b T, have, in []byte) ([]byte, error) {
	if err := a.DecodeRow(have); err != nil {
		return nil, err
	}
	if err := b.DecodeRow(in); err != nil {
		return nil, err
	}
	if _, err := a.Merge(b); err != nil {
		return nil, err
	}
	return a.AppendRow(nil), nil
}

// Load fills in for whom hints are kept, after a start. Damaged hints count as kept until the scrub drops them, so they close no partition.
func (hs *Store) Load() error {
	hs.targets = hs.targets[:0]
	for from := object.NodeID(0); ; {
		target, found, err := hs.nextTarget(from)
		if found && err == nil {
			err = hs.loadTarget(target)
		}
		if err != nil {
			return fmt.Errorf("read hints: %w", err)
		}
		if from = target + 1; !found || from == 0 {
			return nil
		}
	}
}

// nextTarget returns the lowest id, from an id on, for which any partition may have hints. Damage may hide the hints for any member.
func (hs *Store) nextTarget(from object.NodeID) (target object.NodeID, found bool, err error) {
	err = hs.first(object.AppendHintPrefix(nil, from), []byte{object.SpaceHint + 1}, func(key, _ []byte) {
		target, found = object.ParseHintPrefix(key)
	})
	if !errors.Is(err, object.ErrCorrupt) {
		return target, found, err
	}
	for _, m := range hs.Place.Ring.Members() {
		if id := object.NodeID(m.ID); id >= from && id != hs.Opts.ID && (!found || id < target) {
			target, found = id, true
		}
	}
	return target, found, nil
}

// loadTarget looks for hints for a node. Since when it takes none is not known any more: the first hint says about when, unless it is long.
func (hs *Store) loadTarget(target object.NodeID) error {
	lo, hi := hs.Place.HintRange(target)
	since, found := object.HLC(0), false
	err := hs.first(lo, hi, func(key, row []byte) { since, found = hintedAt(key, row), true })
	if errors.Is(err, object.ErrCorrupt) {
		found, err = true, nil
	}
	if found {
		hs.addTarget(target, cmp.Or(since, hs.Host.Now()))
		hs.target(target).outage = true
	}
	return err
}

// first calls fn with the first hint in a range, if there is any. The row of a long hint may be nil.
func (hs *Store) first(lo, hi []byte, fn func(key, row []byte)) error {
	return hs.Opts.Skim(lo, hi, func(key, row []byte, _ int) bool { fn(key, row); return false })
}

// Refused handles a batch that the store did not take. targets has the node of each hint that the batch was to store.
func (hs *Store) Refused(targets []object.NodeID) {
	hs.Stats.HintsLost += uint64(len(targets))
	for _, target := range targets {
		hs.OutOfSync.Add(target)
	}
	hs.nextReplay += replayPause // no hurry to deliver the same ones again
}
