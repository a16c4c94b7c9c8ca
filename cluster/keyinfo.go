package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// KeyReport is what one member of the ring holds of a key.
type KeyReport struct {
	Node object.NodeID
	Home bool  // it is a replica of the key
	Err  error // why nothing is known: ErrDead, or the error of the question

	// Found reports that there is a key row. Key is the row as the node holds it, without its elements and the bytes of its
	// values; the fields below and Siblings give their numbers.
	Found    bool
	Key      object.KeyState
	Bytes    int          // of the key row, and of the rows of its elements with their keys
	Text     int          // of the value
	Elements int          // element rows, including dead ones, at most maxKeyElements
	Element  object.Stamp // the latest stamp of the elements
	Hints    []KeyHint
}

// KeyHint is a hint of a key that a node keeps for a replica.
type KeyHint struct {
	For    object.NodeID
	Rows   int
	Bytes  int
	Latest object.Stamp
}

// ErrDead is why a member was not asked.
var ErrDead = errors.New("cluster: the node is not alive")

// maxKeyElements bounds how many elements of a key are looked at.
const maxKeyElements = 1 << 20

// KeyInfo asks every member of the ring what it holds of a key. The replicas come first, in the order of the preference list. A
// member that does not answer in time is listed with an error.
func (n *Node) KeyInfo(key object.KeyRef, slot object.Slot) []KeyReport {
	return n.inspector.askAll(key, slot)
}

// keyInspector makes this node's KeyReport, and collects the reports of the other members.
type keyInspector struct {
	view       *view.View
	partitions partitionTable
	store      Store
	secret     object.Secret
	asks       *ask.Exchange
}

func (ki *keyInspector) askAll(key object.KeyRef, slot object.Slot) []KeyReport {
	var reports []KeyReport
	for _, id := range ki.replicasOf(slot) {
		reports = append(reports, KeyReport{Node: id, Home: true})
	}
	for _, m := range ki.view.Ring().Members() {
		id := object.NodeID(m.ID)
		if !slices.ContainsFunc(reports, func(r KeyReport) bool { return r.Node == id }) {
			reports = append(reports, KeyReport{Node: id})
		}
	}
	body := appendKeyAsk(nil, key, slot)
	var answers sync.WaitGroup
	for i := range reports {
		r := &reports[i]
		switch {
		case r.Node == ki.view.ID:
			r.Err = ki.inspect(r, key, slot)
		case !ki.view.Reachable(r.Node):
			r.Err = ErrDead
		default:
			answers.Go(func() {
				var answer []byte
				if answer, r.Err = ki.asks.Ask(r.Node, ask.Key, body, time.Duration(ki.view.Timeout)); r.Err == nil {
					r.Err = r.parse(answer)
				}
			})
		}
	}
	answers.Wait()
	return reports
}

// replicasOf returns the replicas of a slot, the primary first.
func (ki *keyInspector) replicasOf(slot object.Slot) []object.NodeID {
	var ids []object.NodeID
	for _, id := range ki.view.Ring().Lookup(ring.Slot(slot)) {
		ids = append(ids, object.NodeID(id))
	}
	return ids
}

// inspect fills in what this node holds. It returns once that is as durable as the policy says.
func (ki *keyInspector) inspect(to *KeyReport, key object.KeyRef, slot object.Slot) error {
	p := ki.partitions.of(slot)
	if !p.open.Load() {
		return p.unreadable
	}
	own := object.AppendRowKey(nil, ki.secret, slot, key, nil)
	p.mu.Lock()
	k, found, err := p.KeyLocked(own, key.DB)
	p.mu.Unlock()
	if err != nil {
		return fmt.Errorf("read key: %w", err)
	}
	if to.Key = k; found {
		to.Found, to.Bytes = true, int(to.Key.Row.Size(to.Key.Database).Total(len(own)))-len(own)
		to.slim()
	}
	if to.Elements, to.Element, err = ki.elementsOf(own); err != nil {
		return err
	}
	if err := ki.hintsOf(to, key, slot); err != nil {
		return err
	}
	return p.AwaitDurable()
}

// slim drops the bytes of the values. A sibling keeps its size in their place.
func (r *KeyReport) slim() {
	v := &r.Key.Row.Value
	r.Text, v.Bytes, v.Unloaded = v.Len(), nil, 0
	if s := r.Key.Row.Siblings; s != nil {
		for i := range s.Values {
			s.Values[i].Bytes = binary.AppendUvarint(nil, uint64(len(s.Values[i].Bytes)))
		}
	}
}

// KeySibling describes one sibling in a KeyReport.
type KeySibling struct {
	Dot   object.Dot
	Stamp object.Stamp
	Bytes int // of the value
}

// Siblings returns the stored siblings of the key, the newest first.
func (r *KeyReport) Siblings() []KeySibling {
	if r.Key.Row.Siblings == nil {
		return nil
	}
	var all []KeySibling
	for _, v := range r.Key.Row.Siblings.Values {
		size, _ := binary.Uvarint(v.Bytes)
		all = append(all, KeySibling{Dot: v.Dot, Stamp: v.Stamp, Bytes: int(size)})
	}
	slices.SortStableFunc(all, func(a, b KeySibling) int { return b.Stamp.Compare(a.Stamp) })
	return all
}

// elementsOf counts the element rows of a key. The scan begins at the key row, so it needs no lock.
func (ki *keyInspector) elementsOf(key []byte) (count int, latest object.Stamp, err error) {
	var bad error
	_, hi := object.ElementRange(key)
	err = rows.Scan(ki.store, key, hi, func(at, row []byte) bool {
		if len(at) == len(key) {
			return true
		}
		var e object.ElementRow
		if bad = e.DecodeRow(row); bad != nil {
			return false
		}
		count++
		latest = object.MaxOf(latest, e.Stamp)
		return count < maxKeyElements
	})
	if err = errors.Join(err, bad); err != nil {
		return 0, latest, fmt.Errorf("read elements: %w", err)
	}
	return count, latest, nil
}

// hintsOf lists the hints that this node keeps of a key for its replicas: rows of the key, and of its database.
func (ki *keyInspector) hintsOf(to *KeyReport, key object.KeyRef, slot object.Slot) error {
	first := slot &^ object.Slot(ki.partitions.slots()-1)
	for _, id := range ki.replicasOf(slot) {
		if id == ki.view.ID {
			continue
		}
		h := KeyHint{For: id}
		prefix := object.AppendHintPrefix(nil, id)
		database := object.AppendDatabaseKey(bytes.Clone(prefix), first, key.DB)
		err := ki.store.Scan(database, append(bytes.Clone(database), 0), h.addDatabase)
		if err == nil {
			rows := object.AppendRowKey(bytes.Clone(prefix), ki.secret, slot, key, nil)
			_, end := object.ElementRange(rows)
			err = ki.store.Scan(rows, end, h.add)
		}
		if err != nil {
			return fmt.Errorf("read hints: %w", err)
		}
		if h.Rows > 0 {
			to.Hints = append(to.Hints, h)
		}
	}
	return nil
}

// addDatabase counts the hint of a database's row.
func (h *KeyHint) addDatabase(_, row []byte) bool {
	h.Rows++
	h.Bytes += len(row)
	var d object.DatabaseRow
	if d.DecodeRow(row) == nil {
		h.Latest = object.MaxOf(h.Latest, d.Tombstone)
	}
	return true
}

// add counts the row of a hint. The latest stamp covers readable rows only.
func (h *KeyHint) add(_, row []byte) bool {
	h.Rows++
	h.Bytes += len(row)
	var k object.KeyState
	var e object.ElementRow
	if k.Row.DecodeRow(row) == nil {
		h.Latest = object.MaxOf(h.Latest, k.Latest())
	} else if e.DecodeRow(row) == nil {
		h.Latest = object.MaxOf(h.Latest, e.Stamp)
	}
	return h.Rows < maxKeyElements
}

// askKeyFixed is the length of a question about a key without the name.
const askKeyFixed = 1 + 2

func appendKeyAsk(dst []byte, key object.KeyRef, slot object.Slot) []byte {
	dst = binary.BigEndian.AppendUint16(append(dst, key.DB), uint16(slot))
	return append(dst, key.Name...)
}

func (ki *keyInspector) answer(_ object.NodeID, body []byte) ([]byte, error) {
	if len(body) < askKeyFixed || body[0] >= object.DBCount {
		return nil, ask.ErrMalformed
	}
	slot := object.Slot(binary.BigEndian.Uint16(body[1:]))
	if slot >= object.SlotCount {
		return nil, ask.ErrMalformed
	}
	var r KeyReport
	if err := ki.inspect(&r, object.KeyRef{DB: body[0], Name: body[askKeyFixed:]}, slot); err != nil {
		return nil, err
	}
	return r.append(nil), nil
}

// append writes a report as the answer to ask.Key, which defines the bytes.
func (r *KeyReport) append(dst []byte) []byte {
	dst = appendStamp(dst, r.Key.Database)
	dst = append(dst, byte(one(r.Found)))
	if r.Found {
		row := r.Key.Row.AppendRow(nil)
		dst = binary.AppendUvarint(dst, uint64(r.Bytes))
		dst = binary.AppendUvarint(dst, uint64(r.Text))
		dst = binary.AppendUvarint(dst, uint64(len(row)))
		dst = append(dst, row...)
	}
	dst = appendStamp(binary.AppendUvarint(dst, uint64(r.Elements)), r.Element)
	for _, h := range r.Hints {
		dst = binary.BigEndian.AppendUint64(dst, uint64(h.For))
		dst = binary.AppendUvarint(dst, uint64(h.Rows))
		dst = binary.AppendUvarint(dst, uint64(h.Bytes))
		dst = appendStamp(dst, h.Latest)
	}
	return dst
}

// parse reads an answer to ask.Key.
func (r *KeyReport) parse(body []byte) error {
	in := answerReader{codec.NewReader(body, ask.ErrMalformed)}
	r.Key.Database = in.stamp()
	if r.Found = in.Uint8() == 1; r.Found {
		r.Bytes, r.Text = in.number(), in.number()
		row := in.Take(in.number())
		if in.Err() != nil {
			return ask.ErrMalformed
		}
		if err := r.Key.Row.DecodeRow(row); err != nil {
			return ask.ErrMalformed
		}
	}
	r.Elements, r.Element = in.number(), in.stamp()
	for in.Len() > 0 {
		h := KeyHint{For: object.NodeID(in.Uint64())}
		h.Rows, h.Bytes, h.Latest = in.number(), in.number(), in.stamp()
		r.Hints = append(r.Hints, h)
	}
	return in.Err()
}

func appendStamp(dst []byte, s object.Stamp) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.HLC))
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.Node))
	return binary.BigEndian.AppendUint64(dst, uint64(s.Inc))
}

// answerReader decodes an answer.
type answerReader struct{ codec.Reader }

func (in *answerReader) stamp() object.Stamp {
	return object.Stamp{HLC: object.HLC(in.Uint64()), Node: object.NodeID(in.Uint64()), Inc: object.Incarnation(in.Uint64())}
}

func (in *answerReader) number() int { return int(in.Uvarint(1 << 40)) }
