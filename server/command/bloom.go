package command

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/datatype/bloom"
	"github.com/rondokv/rondo/resp"
)

const (
	errNoFilter     resp.Error = "ERR not found"
	errFilterExists resp.Error = "ERR item exists"
	errFilterFull   resp.Error = "ERR non scaling filter is full"
)

// onFilter is an operation on some items of a Bloom filter. It is Open, since the layers say which blocks it needs.
type onFilter struct {
	oneKey
	tally
	access *bloom.Access
	mode   filterMode
	create bloom.Options // of a missing filter
	single bool          // the reply is that of the only item, without an array
	grew   bool          // the last evaluation has added a new item
}

// filterMode is what an operation does with its items, and with a missing filter.
type filterMode uint8

const (
	filterLookup filterMode = iota
	filterAdd
	filterAddExisting // BF.INSERT NOCREATE
	filterReserve
)

func newOnFilter(key []byte, db uint8, mode filterMode, items [][]byte) *onFilter {
	return &onFilter{oneKey: onKey(key, db), access: bloom.NewAccess(items), mode: mode, create: bloom.DefaultOptions()}
}

// filteringOne parses BF.ADD and BF.EXISTS: https://redis.io/commands/bf.add
func filteringOne(mode filterMode) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		o := newOnFilter(args[1], db, mode, args[2:])
		o.single = true
		return o, resp.Value{}
	}
}

// filteringEach parses BF.MADD and BF.MEXISTS: https://redis.io/commands/bf.madd
func filteringEach(mode filterMode) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		return newOnFilter(args[1], db, mode, args[2:]), resp.Value{}
	}
}

// sharesRows implements rowSharer: each command reads the layers.
func (*onFilter) sharesRows() {}

// Reads implements Op.
func (o *onFilter) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.keys[:], Elements: o.access.Reads(), Open: true, Confined: true}
}

// Eval implements Op.
func (o *onFilter) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.lookUp(&v.Keys[0])
	if err := mismatch(&v.Keys[0], object.TypeBloom); err != "" {
		return err.Value()
	}
	for {
		reply, done := o.try(in, &v.Keys[0], m)
		if done {
			return reply
		}
		lacking := o.access.Extend()
		if !m.Fits(len(o.access.Reads()) * (bloom.BlockBytes + changeCost)) {
			return resp.Nil()
		}
		loaded := in.Load != nil && len(lacking) <= manyLoads && in.Load(&object.ReadSet{Keys: o.keys[:], Elements: lacking}) == nil
		if !loaded {
			m.ReadMore()
			return resp.Value{}
		}
	}
}

// try evaluates the operation once. It is not done if the view lacks rows.
func (o *onFilter) try(in *object.Input, k *object.KeyState, m *object.Mutation) (reply resp.Value, done bool) {
	var results []bool
	var err error
	switch exists := len(o.access.Open(k)) > 0; {
	case o.mode == filterReserve && exists:
		return errFilterExists.Value(), true
	case o.mode == filterAddExisting && !exists:
		return errNoFilter.Value(), true
	case o.mode == filterLookup:
		results, err = o.access.Contains()
	default:
		before := len(m.Changes)
		results, err = o.access.Add(in, m, o.create)
		o.grew = slices.Contains(results, true)
		if len(m.Changes) > before {
			dropOthers(m, 0, k)
		}
	}
	if errors.Is(err, bloom.ErrLacking) {
		return resp.Value{}, false
	}
	return o.reply(results, err), true
}

// reply returns a reply for each item. A full filter ends the array with its error, as in Redis.
func (o *onFilter) reply(results []bool, err error) resp.Value {
	switch {
	case err != nil && (o.single || errors.Is(err, bloom.ErrTooManyItems)):
		return filterError(err)
	case o.mode == filterReserve:
		return resp.OK()
	case o.single:
		return resp.Bool(results[0])
	}
	replies := make([]resp.Value, len(results), len(results)+1)
	for i, result := range results {
		replies[i] = resp.Bool(result)
	}
	if err != nil {
		replies = append(replies, filterError(err))
	}
	return resp.Array(replies...)
}

// filterError returns the reply for an error of package bloom.
func filterError(err error) resp.Value {
	switch {
	case errors.Is(err, bloom.ErrFull):
		return errFilterFull.Value()
	case errors.Is(err, bloom.ErrLayers):
		return resp.Errf("ERR the filter has reached the limit of %d sub-filters", bloom.MaxLayers)
	case errors.Is(err, bloom.ErrTooManyItems):
		return resp.Err("ERR too many items for one command on this filter; send them in several commands")
	case errors.Is(err, bloom.ErrForeign):
		return resp.Err("ERR received bad data: Rondo loads only its own chunks, not those of Redis or RedisBloom; add the items again")
	}
	return resp.Err("ERR received bad data")
}

// notifyFilterAdd is the notifier of the commands that add items. In a cluster they also write items that the filter has.
func notifyFilterAdd(o *noting, ts []touch) {
	if Inner(o.Op).(*onFilter).grew {
		o.changed("bf.add", ts)
	}
}
