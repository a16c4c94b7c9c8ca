package command

import (
	"bytes"
	"math"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// twoKeys is the read set of an operation from key 0 to key 1, which are one when both are the same.
type twoKeys struct {
	keys [2]object.KeyRef
	same bool
}

func fromTo(from, to object.KeyRef) twoKeys {
	return twoKeys{keys: [2]object.KeyRef{from, to}, same: from.DB == to.DB && bytes.Equal(from.Name, to.Name)}
}

// Reads implements Op.
func (o *twoKeys) Reads() object.ReadSet {
	if o.same {
		return object.ReadSet{Keys: o.keys[:1]}
	}
	return object.ReadSet{Keys: o.keys[:]}
}

// transfer is the read set of an operation that makes key 1 to what key 0 shows. It sees all elements of key 0. Those of key 1 it clears
// unseen.
type transfer struct {
	twoKeys
	whole [1]object.ElementRef // of key 0
}

// Reads implements Op.
func (o *transfer) Reads() object.ReadSet {
	r := o.twoKeys.Reads()
	if !o.same {
		r.Elements = o.whole[:]
	}
	return r
}

// rename is RENAME and RENAMENX: https://redis.io/commands/rename. The target becomes what the source shows, expiry and
// all, as a write of now: a counter arrives as its sum. Renaming a key to itself writes nothing.
type rename struct {
	transfer
	ifNoTarget bool
}

func parseRename(args [][]byte, db uint8) (Op, resp.Value)   { return newRename(args, db, false) }
func parseRenameNX(args [][]byte, db uint8) (Op, resp.Value) { return newRename(args, db, true) }

func newRename(args [][]byte, db uint8, ifNoTarget bool) (Op, resp.Value) {
	o := &rename{ifNoTarget: ifNoTarget}
	o.twoKeys = fromTo(object.KeyRef{DB: db, Name: args[1]}, object.KeyRef{DB: db, Name: args[2]})
	return o, resp.Value{}
}

// Eval implements Op.
func (o *rename) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	from := &v.Keys[0]
	if !from.Exists() {
		return resp.ErrNoSuchKey.Value()
	}
	if o.ifNoTarget && (o.same || v.Keys[1].Exists()) {
		return resp.Int(0)
	}
	if !o.same {
		copyValue(m, 1, from)
		m.Delete(0)
	}
	if o.ifNoTarget {
		return resp.Int(1)
	}
	return resp.OK()
}

// copyValue makes key to what from shows. REQUIRES: from exists.
func copyValue(m *object.Mutation, to int, from *object.KeyState) {
	if from.Type() == object.TypeString {
		t, _ := from.Text()
		m.Set(to, t.Slice(), from.ExpireAt())
		return
	}
	kind := elementKind(from.Type())
	if !m.Fits(from.Count(kind) * changeCost) {
		return
	}
	m.ClearOld(to, 0)
	for i := range from.Elements {
		e := &from.Elements[i]
		if e.Sub[0] != kind {
			continue
		}
		if v, at, ok := from.Shown(e); ok {
			m.SetElementUntil(to, e.Sub, v, at)
		}
	}
	// The expiry comes last: when it has passed before the mutation is stamped, it takes the elements along.
	if at := from.ExpireAt(); at != 0 {
		m.Expire(to, at)
	}
}

// copyKey: https://redis.io/commands/copy
type copyKey struct {
	transfer
	replace bool
}

func (l Limits) parseCopy(args [][]byte, db uint8) (Op, resp.Value) {
	o := new(copyKey)
	into := int64(db)
	for i := 3; i < len(args); i++ {
		switch {
		case isWord(args[i], "replace"):
			o.replace = true
		case isWord(args[i], "db") && i+1 < len(args):
			i++
			var err resp.Error
			if into, err = parseDatabase(args[i]); err != "" {
				return nil, err.Value()
			}
		default:
			return nil, resp.ErrSyntax.Value()
		}
	}
	if l.OneDatabase && (db != 0 || into != 0) {
		return nil, resp.ErrCopyDBCluster.Value()
	}
	if into == int64(db) && bytes.Equal(args[1], args[2]) {
		return nil, resp.ErrSameObject.Value()
	}
	o.twoKeys = fromTo(object.KeyRef{DB: db, Name: args[1]}, object.KeyRef{DB: uint8(into), Name: args[2]})
	return o, resp.Value{}
}

func parseDatabase(arg []byte) (int64, resp.Error) {
	n, ok := resp.ParseInt(arg)
	switch {
	case !ok:
		return 0, resp.ErrNotInteger
	case n < math.MinInt32 || n > math.MaxInt32:
		return 0, resp.NotInRange(math.MinInt32, math.MaxInt32)
	case n < 0 || n >= object.DBCount:
		return 0, resp.ErrDBIndex
	}
	return n, ""
}

// Eval implements Op.
func (o *copyKey) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	if !v.Keys[0].Exists() || (v.Keys[1].Exists() && !o.replace) {
		return resp.Int(0)
	}
	copyValue(m, 1, &v.Keys[0])
	return resp.Int(1)
}

// moveKey takes a key to another database: https://redis.io/commands/move
type moveKey struct{ transfer }

func (l Limits) parseMove(args [][]byte, db uint8) (Op, resp.Value) {
	if l.OneDatabase {
		return nil, resp.ErrMoveCluster.Value()
	}
	into, err := parseDatabase(args[2])
	switch {
	case err != "":
		return nil, err.Value()
	case into == int64(db):
		return nil, resp.ErrSameObject.Value()
	}
	o := new(moveKey)
	o.twoKeys = fromTo(object.KeyRef{DB: db, Name: args[1]}, object.KeyRef{DB: uint8(into), Name: args[1]})
	return o, resp.Value{}
}

// Eval implements Op.
func (o *moveKey) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	if !v.Keys[0].Exists() || v.Keys[1].Exists() {
		return resp.Int(0)
	}
	copyValue(m, 1, &v.Keys[0])
	m.Delete(0)
	return resp.Int(1)
}
