package corecmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/datatype/bloom"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const (
	errNoFilter     resp.Error = "ERR not found"
	errFilterExists resp.Error = "ERR item exists"
	errFilterFull   resp.Error = "ERR non scaling filter is full"
)

// onFilter is an operation on some items of a Bloom filter. It is Open, since the layers say which blocks it needs.
type onFilter struct {
	command.OneKey
	command.Tally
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
	return &onFilter{OneKey: command.OnKey(key, db), access: bloom.NewAccess(items), mode: mode, create: bloom.DefaultOptions()}
}

// filteringOne parses BF.ADD and BF.EXISTS: https://redis.io/commands/bf.add
func filteringOne(mode filterMode) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		o := newOnFilter(args[1], db, mode, args[2:])
		o.single = true
		return o, resp.Value{}
	}
}

// filteringEach parses BF.MADD and BF.MEXISTS: https://redis.io/commands/bf.madd
func filteringEach(mode filterMode) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		return newOnFilter(args[1], db, mode, args[2:]), resp.Value{}
	}
}

// Traits has SharesRows, because each command reads the layers.
func (*onFilter) Traits() command.Traits { return command.Traits{SharesRows: true} }

// Reads implements Op.
func (o *onFilter) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Elements: o.access.Reads(), Open: true, Confined: true}
}

// Eval implements Op.
func (o *onFilter) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.LookUp(&v.Keys[0])
	if err := command.Mismatch(&v.Keys[0], object.TypeBloom); err != "" {
		return err.Value()
	}
	for {
		reply, done := o.try(in, &v.Keys[0], m)
		if done {
			return reply
		}
		lacking := o.access.Extend()
		if !m.Fits(len(o.access.Reads()) * (bloom.BlockBytes + command.ChangeCost)) {
			return resp.Nil()
		}
		loaded := in.Load != nil && len(lacking) <= command.ManyLoads && in.Load(&object.ReadSet{Keys: o.Keys[:], Elements: lacking}) == nil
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
			command.DropOthers(m, 0, k)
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
func notifyFilterAdd(o *command.Noting, ts []command.Touch) {
	if command.Inner(o.Op).(*onFilter).grew {
		o.Changed("bf.add", ts)
	}
}

const (
	errFilterCannotExpand resp.Error = "Nonscaling filters cannot expand"
	errFilterRateTooLow   resp.Error = "ERR error rate must be at least 1e-20"
)

// filterOptions collects the options of a new Bloom filter. Each setter returns the error of BF.RESERVE.
type filterOptions struct {
	bloom.Options
}

func (o *filterOptions) setErrorRate(arg []byte) resp.Error {
	rate, ok := resp.ParseFloat(arg)
	switch {
	case !ok:
		return "ERR bad error rate"
	case rate <= 0 || rate >= 1:
		return "ERR error rate must be in the range (0.000000, 1.000000)"
	case rate < bloom.MinErrorRate:
		return errFilterRateTooLow
	}
	o.ErrorRate = rate
	return ""
}

func (o *filterOptions) setCapacity(arg []byte) resp.Error {
	n, ok := resp.ParseInt(arg)
	switch {
	case !ok:
		return "ERR bad capacity"
	case n < 1 || n > bloom.MaxCapacity:
		return "ERR capacity must be in the range [1, 1073741824]"
	}
	o.Capacity = uint32(n)
	return ""
}

func (o *filterOptions) setExpansion(arg []byte) resp.Error {
	n, ok := resp.ParseInt(arg)
	switch {
	case !ok:
		return "ERR bad expansion"
	case n < 0 || n > bloom.MaxExpansion:
		return "ERR expansion must be in the range [0, 32768]"
	}
	o.Expansion = uint16(n)
	return ""
}

// setScaling takes the arguments of BF.RESERVE behind the capacity.
func (o *filterOptions) setScaling(args [][]byte) (err resp.Error) {
	expands, fixed := false, false
	for ; len(args) > 0 && err == ""; args = args[1:] {
		switch {
		case command.IsWord(args[0], "nonscaling"):
			fixed = true
		case !command.IsWord(args[0], "expansion"):
			return resp.ErrSyntax
		case len(args) == 1:
			return "ERR no expansion"
		default:
			args = args[1:]
			err = o.setExpansion(args[0])
			expands = err == "" && o.Expansion > 0
		}
	}
	if fixed && expands {
		return errFilterCannotExpand
	}
	if fixed {
		o.Expansion = 0
	}
	return err
}

// setNamed takes an option of BF.INSERT that has a value. That command has its own error texts.
func (o *filterOptions) setNamed(name, value []byte) resp.Error {
	var err, text resp.Error
	switch {
	case command.IsWord(name, "error"):
		err, text = o.setErrorRate(value), "Bad error rate"
	case command.IsWord(name, "capacity"):
		err, text = o.setCapacity(value), "Bad capacity"
	case command.IsWord(name, "expansion"):
		err, text = o.setExpansion(value), "Bad expansion"
	default:
		return "Unknown argument received"
	}
	if err == "" || err == errFilterRateTooLow {
		return err
	}
	return text
}

// parseBFReserve parses BF.RESERVE: https://redis.io/commands/bf.reserve
func parseBFReserve(args [][]byte, db uint8) (command.Op, resp.Value) {
	options := filterOptions{bloom.DefaultOptions()}
	err := cmp.Or(options.setErrorRate(args[2]), options.setCapacity(args[3]), options.setScaling(args[4:]))
	if err != "" {
		return nil, err.Value()
	}
	o := newOnFilter(args[1], db, filterReserve, nil)
	o.create = options.Options
	return o, resp.Value{}
}

// parseBFInsert parses BF.INSERT: https://redis.io/commands/bf.insert
func parseBFInsert(args [][]byte, db uint8) (command.Op, resp.Value) {
	options, mode, fixed := filterOptions{bloom.DefaultOptions()}, filterAdd, false
	rest := args[2:]
	for ; len(rest) > 1 && !command.IsWord(rest[0], "items"); rest = rest[1:] {
		switch {
		case command.IsWord(rest[0], "nocreate"):
			mode = filterAddExisting
		case command.IsWord(rest[0], "nonscaling"):
			fixed = true
		default:
			if err := options.setNamed(rest[0], rest[1]); err != "" {
				return nil, err.Value()
			}
			rest = rest[1:]
		}
	}
	if len(rest) < 2 {
		return nil, resp.WrongArity("bf.insert").Value()
	}
	if fixed {
		options.Expansion = 0
	}
	o := newOnFilter(args[1], db, mode, rest[1:])
	o.create = options.Options
	return o, resp.Value{}
}

// onLayers returns an operation that reads the layers of a Bloom filter. absent is the reply for a missing filter.
func onLayers(key []byte, db uint8, absent resp.Value, eval func(r command.KeyRows, layers []bloom.Layer) resp.Value) command.Op {
	return command.NewSeeking(key, db, func(r command.KeyRows) resp.Value {
		if err := command.Mismatch(r.State(), object.TypeBloom); err != "" {
			return err.Value()
		}
		r.Scan(bloom.LayerRun())
		layers := bloom.AppendLayers(nil, r.State())
		if r.Lacking() || len(layers) == 0 {
			return absent
		}
		return eval(r, layers)
	})
}

// filterTotals are sums over the layers of a filter.
type filterTotals struct{ capacity, bytes, items int64 }

func totalsOfFilter(layers []bloom.Layer) (t filterTotals) {
	for i := range layers {
		l := &layers[i]
		t.capacity, t.bytes, t.items = t.capacity+int64(l.Capacity), t.bytes+l.Bytes(), t.items+l.Count
	}
	return t
}

// parseBFCard parses BF.CARD: https://redis.io/commands/bf.card
func parseBFCard(args [][]byte, db uint8) (command.Op, resp.Value) {
	return onLayers(args[1], db, resp.Int(0), func(_ command.KeyRows, layers []bloom.Layer) resp.Value {
		return resp.Int(totalsOfFilter(layers).items)
	}), resp.Value{}
}

// parseBFInfo parses BF.INFO: https://redis.io/commands/bf.info
func parseBFInfo(args [][]byte, db uint8) (command.Op, resp.Value) {
	if len(args) > 3 {
		return nil, resp.WrongArity("bf.info").Value()
	}
	all, words := len(args) == 2, []string{"capacity", "size", "filters", "items", "expansion"} // in the order of filterInfo
	field := slices.IndexFunc(words, func(word string) bool { return !all && command.IsWord(args[2], word) })
	return onLayers(args[1], db, errNoFilter.Value(), func(_ command.KeyRows, layers []bloom.Layer) resp.Value {
		info := filterInfo(layers)
		switch {
		case all:
			return resp.Map(info...)
		case field < 0:
			return resp.Err("Invalid information value")
		}
		name, value := info[2*field], info[2*field+1]
		return resp.Versioned(resp.Array(value), resp.Map(name, value))
	}), resp.Value{}
}

// filterInfo returns the names and values of BF.INFO.
func filterInfo(layers []bloom.Layer) []resp.Value {
	totals, expansion := totalsOfFilter(layers), resp.Nil()
	if n := layers[len(layers)-1].Expansion; n > 0 {
		expansion = resp.Int(int64(n))
	}
	return []resp.Value{
		resp.Simple("Capacity"), resp.Int(totals.capacity),
		resp.Simple("Size"), resp.Int(totals.bytes),
		resp.Simple("Number of filters"), resp.Int(int64(len(layers))),
		resp.Simple("Number of items inserted"), resp.Int(totals.items),
		resp.Simple("Expansion rate"), expansion,
	}
}

// parseBFDebug parses BF.DEBUG, which returns the number of items and a line for each layer.
func parseBFDebug(args [][]byte, db uint8) (command.Op, resp.Value) {
	return onLayers(args[1], db, errNoFilter.Value(), func(_ command.KeyRows, layers []bloom.Layer) resp.Value {
		lines := []resp.Value{resp.BulkString(fmt.Sprintf("size:%d", totalsOfFilter(layers).items))}
		for i := range layers {
			l := &layers[i]
			lines = append(lines, resp.BulkString(fmt.Sprintf("bytes:%d bits:%d hashes:%d hashwidth:128 capacity:%d size:%d ratio:%.6g",
				l.Bytes(), 8*l.Bytes(), l.Hashes, l.Capacity, l.Count, l.Rate())))
		}
		return resp.Array(lines...)
	}), resp.Value{}
}

const errFilterIterator resp.Error = "ERR Second argument must be numeric"

// parseBFScanDump parses BF.SCANDUMP: https://redis.io/commands/bf.scandump
func parseBFScanDump(args [][]byte, db uint8) (command.Op, resp.Value) {
	iterator, ok := resp.ParseInt(args[2])
	if !ok || iterator < 0 {
		return nil, errFilterIterator.Value()
	}
	return onLayers(args[1], db, errNoFilter.Value(), func(r command.KeyRows, layers []bloom.Layer) resp.Value {
		next, chunk := bloom.Chunk(layers, iterator, func(run object.Run) (rows []bloom.Row) {
			for _, e := range r.Scan(run) {
				rows = append(rows, bloom.Row{Sub: e.Name, Value: e.Value})
			}
			return rows
		})
		return resp.Array(resp.Int(next), resp.Bulk(chunk))
	}), resp.Value{}
}

// parseBFLoadChunk parses BF.LOADCHUNK: https://redis.io/commands/bf.loadchunk. The first chunk replaces a filter, and the others add to it.
func parseBFLoadChunk(args [][]byte, db uint8) (command.Op, resp.Value) {
	iterator, ok := resp.ParseInt(args[2])
	if !ok || iterator < 0 {
		return nil, errFilterIterator.Value()
	}
	rows, err := bloom.ParseDump(args[3])
	if err == nil && iterator != bloom.FirstChunk {
		return onLayers(args[1], db, errNoFilter.Value(), func(r command.KeyRows, layers []bloom.Layer) resp.Value {
			return addChunk(r, len(layers), rows)
		}), resp.Value{}
	}
	return command.NewKeyOp(object.TypeBloom, args[1], db, func(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		if err != nil {
			return filterError(err)
		}
		expireAt := int64(0)
		if k.Exists() {
			expireAt = k.ExpireAt()
		}
		storeResult(m, 0, k, len(rows), func(i int) (sub, value []byte) { return rows[i].Sub, rows[i].Value })
		if expireAt != 0 {
			m.Expire(0, expireAt)
		}
		return resp.OK()
	}), resp.Value{}
}

// addChunk loads rows into a filter with so many layers. A layer is new if the source has grown since its first chunk.
func addChunk(r command.KeyRows, layers int, rows []bloom.Row) resp.Value {
	for _, row := range rows {
		stored, found := r.Get(row.Sub)
		if row.IsLayer() && !found {
			layers++
		}
		r.Set(row.Sub, row.Over(stored))
	}
	if layers > bloom.MaxLoadedLayers {
		return filterError(bloom.ErrLayers)
	}
	return resp.OK()
}

// notifyChunk is the notifier of BF.LOADCHUNK. The first chunk writes the expiry again, which is no event.
func notifyChunk(o *command.Noting, ts []command.Touch) {
	ts[0].Expires = false
	o.Changed("bf.loadchunk", ts)
}
