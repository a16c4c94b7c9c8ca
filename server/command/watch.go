package command

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Watched is a key under WATCH and what it was like then.
type Watched struct {
	Key     object.KeyRef
	Version object.Stamp // object.KeyState.Version, or the result of absence
	// Type is set if Version is an object.KeyState.WatchedVersion, of a key of this type.
	Type object.Type
	// Writes is set for a missing key on a standalone node, which keeps no tombstones. It is not sent to other nodes.
	Writes WriteRecord
}

// WriteRecord follows the writes of a watched key.
type WriteRecord interface {
	// Written reports whether the key was written since WATCH. It must not wait.
	Written() bool
}

// Absent reports whether the key was missing.
func (w *Watched) Absent() bool { return w.Version.Node == 0 }

// changed reports whether the key may have been written since WATCH.
func (w *Watched) changed(k *object.KeyState) bool {
	if w.Type != object.TypeNone {
		return k.WatchedVersion() != w.Version
	}
	if !w.Absent() || w.Version.IsZero() {
		return k.Version() != w.Version
	}
	seen, began := w.Version.HLC, object.HLC(w.Version.Inc)
	switch {
	case k.Exists(), w.Writes != nil && w.Writes.Written():
		return true
	case !keepsTombstones(k):
		return began != beganAlone // the node has left a cluster, and has dropped its tombstones
	}
	// A flush or a purge may have removed the traces of a write.
	return lastTrace(k) > seen || k.Database.HLC > seen || k.Forgotten > max(seen, began.Add(-maxSkewMillis))
}

const (
	// beganAlone takes the place of the time of a WATCH on a standalone node.
	beganAlone = 1
	// maxSkewMillis is how far the stamp of a write can be behind the clock of another node.
	maxSkewMillis = 5000
)

// absence returns the version of a missing key. It has no node. Its HLC is that of the key's latest trace, which each later write exceeds,
// and its incarnation is the time of WATCH.
func absence(in *object.Input, k *object.KeyState) object.Stamp {
	seen, began := max(lastTrace(k), k.Clear.HLC, k.Forgotten), in.Stamp.HLC
	if slices.ContainsFunc(k.Row.Summaries, func(s object.Summary) bool { return s.Expires != 0 }) {
		seen = max(seen, began) // fields that have expired may get their tombstones later
	}
	if !keepsTombstones(k) {
		began = beganAlone
	}
	return object.Stamp{HLC: seen, Inc: object.Incarnation(began)}
}

// keepsTombstones is false on a standalone node. Input.Alone does not serve here, since reads lack it.
func keepsTombstones(k *object.KeyState) bool { return k.Window != 0 }

// lastTrace returns the latest stamp that writes have left in a key. It ignores the expiry, which the sweep writes after the key is gone.
func lastTrace(k *object.KeyState) object.HLC {
	row := k.Row
	row.Expiry = object.Expiry{}
	last := max(row.Version().HLC, row.LatestElement().HLC)
	for i := range k.Elements {
		last = max(last, k.Elements[i].Row.Stamp.HLC)
	}
	return last
}

// Watch is the operation of WATCH: it reads the versions of keys of one slot, for NewMulti to compare. The versions are its
// reply, an array of versionInts integers a key, so that it can run on another node.
type Watch struct {
	Defaults
	union Union
	dated bool // see DateAbsence
	// rows are the object.Type.WatchedRows of the keys that have such rows.
	rows []object.ElementRef
}

// versionInts is how many integers of Watch's reply describe a key: the three parts of its stamp, and Watched.Type.
const versionInts = 4

// NewWatch returns the operation for keys, which may name one more than once.
func NewWatch(keys []object.KeyRef) *Watch {
	w := new(Watch)
	for _, k := range keys {
		w.union.Add(k)
	}
	return w
}

// DateAbsence makes the version of a missing key show later writes, even if the key is missing again. It also makes a version ignore
// the rows that the WATCH command ignores: see object.Type.WatchedRows.
func (w *Watch) DateAbsence() { w.dated = true }

// Reads implements Op. A version is that of all elements too.
func (w *Watch) Reads() object.ReadSet {
	elements := make([]object.ElementRef, len(w.union.Keys))
	for i := range elements {
		elements[i] = object.ElementRef{Key: i, Count: true}
	}
	return object.ReadSet{Keys: w.union.Keys, Elements: append(elements, w.rows...)}
}

// readRows adds the WatchedRows of a type to what is read of a key. It reports whether that is new.
func (w *Watch) readRows(key int, t object.Type) bool {
	run := t.WatchedRows()
	if run == nil {
		return false
	}
	same := func(e object.ElementRef) bool { return e.Key == key && bytes.Equal(e.Run.From, run.From) }
	if slices.ContainsFunc(w.rows, same) {
		return false
	}
	w.rows = append(w.rows, object.ElementRef{Key: key, Run: run})
	return true
}

// Eval implements Op.
func (w *Watch) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	versions := make([]resp.Value, 0, versionInts*len(w.union.Keys))
	for i := range w.union.Keys {
		k := &v.Keys[i]
		if w.dated && w.readRows(i, k.Type()) {
			m.ReadMore()
		}
		at, t := w.version(in, k)
		versions = append(versions, resp.Int(int64(at.HLC)), resp.Int(int64(at.Node)), resp.Int(int64(at.Inc)), resp.Int(int64(t)))
	}
	return resp.Array(versions...)
}

// version returns the Version and the Type of a Watched.
func (w *Watch) version(in *object.Input, k *object.KeyState) (object.Stamp, object.Type) {
	if !w.dated {
		return k.Version(), object.TypeNone
	}
	if at := k.WatchedVersion(); !at.IsZero() {
		return at, k.Type()
	}
	if at := k.Version(); !at.IsZero() {
		return at, object.TypeNone
	}
	return absence(in, k), object.TypeNone
}

// Versions returns what the reply of Eval says, each key once; false when it is no such reply.
func (w *Watch) Versions(reply resp.Value) ([]Watched, bool) {
	if reply.Kind != resp.KindArray || len(reply.Elems) != versionInts*len(w.union.Keys) {
		return nil, false
	}
	watched := make([]Watched, len(w.union.Keys))
	for i, k := range w.union.Keys {
		e := reply.Elems[versionInts*i:]
		watched[i] = Watched{Key: k, Type: object.Type(e[3].Int), Version: object.Stamp{
			HLC: object.HLC(e[0].Int), Node: object.NodeID(e[1].Int), Inc: object.Incarnation(e[2].Int),
		}}
	}
	return watched, true
}

// AppendBody appends the operation as a Table reads it.
func (w *Watch) AppendBody(dst []byte) []byte {
	kind := byte(bodyWatch)
	if w.dated {
		kind = bodyDatedWatch
	}
	return appendKeys(append(dst, BodyVersion, kind), w.union.Keys)
}

// watchCheck compares watched keys within a program or a batch. Its reply is 1 if a key has changed.
type watchCheck struct {
	Watch
	watched []Watched
}

func watchOf(watched []Watched) *watchCheck {
	w := &watchCheck{watched: watched}
	for i := range watched {
		w.readRows(int(w.union.Add(watched[i].Key)), watched[i].Type)
	}
	return w
}

// Eval implements Op.
func (w *watchCheck) Eval(_ *object.Input, v *object.View, _ *object.Mutation) resp.Value {
	for i := range w.watched {
		at, _ := w.union.find(w.watched[i].Key)
		if w.watched[i].changed(&v.Keys[at]) {
			return resp.Int(1)
		}
	}
	return resp.Int(0)
}
