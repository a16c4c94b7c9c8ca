package corecmd

import (
	"bytes"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// sortElements is SORT and SORT_RO: https://redis.io/commands/sort. If a pattern names other keys, patternSort runs it.
type sortElements struct {
	sources
	page                               *sortPage // reads in place of the whole source, unless it is nil
	store, unsorted, descending, alpha bool
	offset, limit                      int64
	by                                 sortPattern
	gets                               []sortPattern // "#" without GET
}

func (l settings) sorting(name string) command.Parser {
	readOnly := name == "sort_ro"
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		o := &sortElements{limit: -1}
		var to []byte
		for options := args[2:]; len(options) > 0; options = options[1:] {
			switch {
			case command.IsWord(options[0], "asc"):
				o.descending = false
			case command.IsWord(options[0], "desc"):
				o.descending = true
			case command.IsWord(options[0], "alpha"):
				o.alpha = true
			case len(options) > 2 && command.IsWord(options[0], "limit"):
				var ok bool
				if o.offset, o.limit, ok = command.ParseTwoInts(options[1], options[2]); !ok {
					return nil, resp.ErrNotInteger.Value()
				}
				options = options[2:]
			case !readOnly && len(options) > 1 && command.IsWord(options[0], "store"):
				o.store, to, options = true, options[1], options[1:]
			case len(options) > 1 && command.IsWord(options[0], "by"):
				o.by, options = parseSortPattern(options[1]), options[1:]
				o.unsorted = o.unsorted || !o.by.starred
			case len(options) > 1 && command.IsWord(options[0], "get"):
				o.gets, options = append(o.gets, parseSortPattern(options[1])), options[1:]
			default:
				return nil, resp.ErrSyntax.Value()
			}
		}
		if o.store {
			o.fill([][]byte{to, args[1]}, 1, db)
		} else {
			o.fill(args[1:2], 0, db)
		}
		if o.unsorted && o.limit >= 0 && o.limit <= maxRun {
			o.page = new(sortPage)
		}
		if o.gets == nil {
			o.gets = []sortPattern{{self: true}}
		}
		if o.by.starred || slices.ContainsFunc(o.gets, func(p sortPattern) bool { return p.starred }) {
			return l.sortProgram(o, name, args), resp.Value{}
		}
		return o, resp.Value{}
	}
}

// Reads implements Op.
func (o *sortElements) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys, Elements: o.refs(o.At(o.first))}
}

// refs returns what is read of the source.
func (o *sortElements) refs(key int) []object.ElementRef {
	switch p := o.page; {
	case p == nil:
		return []object.ElementRef{command.LiveRef(key)}
	case p.shows == object.TypeList:
		ref := p.list
		ref.Key = key
		return []object.ElementRef{ref}
	case p.shows == object.TypeSortedSet:
		return p.zset.elements(key)
	}
	return []object.ElementRef{{Key: key, Count: true}}
}

// sortPage is what a SORT reads if it has a LIMIT and keeps the order of its source: first the type, and then a range of indexes.
type sortPage struct {
	shows object.Type       // the type that it reads; TypeNone at first
	list  object.ElementRef // of a list
	zset  part              // of a sorted set
}

// selected returns the elements within LIMIT, where their order does not depend on other keys. If the view has too few, m says so.
func (o *sortElements) selected(k *object.KeyState, m *object.Mutation) (some [][]byte, err resp.Error) {
	if o.page == nil || !k.Exists() {
		some, err = o.sorted(k)
		return o.part(some), err
	}
	r := reach{side: object.Head, n: max(o.limit, 1), skip: min(max(o.offset, 0), math.MaxInt32-maxRun)}
	if o.descending {
		r.side = object.Tail
	}
	switch p, t := o.page, k.Type(); {
	case t != object.TypeList && t != object.TypeSortedSet:
		o.page = nil
		m.ReadMore()
	case t != p.shows:
		ranks := selection{by: byIndex, reverse: o.descending, first: r.skip, last: r.skip + r.n - 1}
		*p = sortPage{shows: t, list: r.ref(0), zset: newPart(ranks)}
		m.ReadMore()
	case t == object.TypeList:
		found, _ := r.of(k, &p.list, m)
		for _, e := range found {
			some = append(some, e.Value)
		}
	default:
		members, ok := p.zset.members(k)
		if !ok {
			m.ReadMore()
		}
		for _, member := range members {
			some = append(some, member.name)
		}
	}
	return some[:min(int64(len(some)), o.limit)], ""
}

// Eval implements Op.
func (o *sortElements) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[o.At(o.first)]
	o.LookUp(k)
	some, err := o.selected(k, m)
	switch {
	case err != "":
		return err.Value()
	case m.WantsMore():
		return resp.Value{}
	}
	shown := plainValues(some, o.gets)
	if !o.store {
		return sortReply(shown)
	}
	return storeSorted(in, v, m, shown)
}

func sortReply(shown []sortValue) resp.Value {
	replies := make([]resp.Value, len(shown))
	for i := range shown {
		replies[i] = elementValue(shown[i].text, shown[i].found)
	}
	return resp.Array(replies...)
}

// storeSorted makes key 0 a list. A missing value is stored as the empty string.
func storeSorted(in *object.Input, v *object.View, m *object.Mutation, shown []sortValue) resp.Value {
	return storeResult(m, 0, &v.Keys[0], len(shown), func(i int) (sub, value []byte) {
		return object.ListElement(object.Tail, in.Stamp, i), shown[i].text
	})
}

// sortable returns all elements in the order in which their collection keeps them.
func sortable(k *object.KeyState) (all [][]byte, err resp.Error) {
	kind := k.Type()
	switch kind {
	case object.TypeNone:
		return nil, ""
	case object.TypeList, object.TypeSet, object.TypeSortedSet:
	default:
		return nil, resp.ErrWrongType
	}
	elements := command.LiveElements(k, kind)
	typeOf(kind).Arrange(elements)
	for _, e := range elements {
		if kind == object.TypeList { // its names are positions
			e.Name = e.Value
		}
		all = append(all, e.Name)
	}
	return all, ""
}

// sorted returns all elements in the order that is asked for, where that does not depend on other keys.
func (o *sortElements) sorted(k *object.KeyState) (all [][]byte, err resp.Error) {
	if all, err = sortable(k); err != "" {
		return nil, err
	}
	kind, alpha := k.Type(), o.alpha
	if o.unsorted {
		if kind != object.TypeSet && o.descending {
			slices.Reverse(all)
		}
		if kind != object.TypeSet || !o.store {
			return all, ""
		}
		alpha = true // the members of a set are in no order, and what is stored must not depend on chance
	}
	if alpha {
		slices.SortFunc(all, bytes.Compare)
	} else if all, err = byNumber(all); err != "" {
		return nil, err
	}
	if o.descending {
		slices.Reverse(all)
	}
	return all, ""
}

// byNumber sorts texts by the numbers that they are, equal ones by their bytes.
func byNumber(all [][]byte) ([][]byte, resp.Error) {
	numbers := make([]zsetMember, len(all))
	for i, text := range all {
		f, ok := numberOf(text)
		if !ok {
			return nil, resp.ErrSortNotDouble
		}
		numbers[i] = zsetMember{text, f}
	}
	slices.SortFunc(numbers, byRank)
	for i := range numbers {
		all[i] = numbers[i].name
	}
	return all, ""
}

// numberOf reads a number as C's strtod does, which says so when one is beyond the range of a double.
func numberOf(text []byte) (float64, bool) {
	f, ok := resp.ParseBound(text)
	if f == 0 || math.IsInf(f, 0) {
		text, _, _ = bytes.Cut(text, []byte{0})
		if text = bytes.TrimLeft(text, " \t\n\v\f\r"); len(text) > 0 {
			_, ok = resp.ParseFloat(text)
		}
	}
	const least = 0x1p-1022 // of those with all digits
	return f, ok && (f == 0 || math.Abs(f) >= least)
}

// part applies LIMIT as Redis does.
func (o *sortElements) part(all [][]byte) [][]byte {
	n := int64(len(all))
	from := min(max(o.offset, 0), n)
	count := min(max(o.limit, -1), n)
	if count < 0 {
		return all[from:]
	}
	return all[from:min(from+count, n)]
}

// The first two errors are those of a cluster of Redis 7.4.
const (
	errSortBySlots  resp.Error = "ERR BY option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots."
	errSortGetSlots resp.Error = "ERR GET option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots."
	errSortLookups  resp.Error = "ERR SORT would look up more than 100000 values for BY and GET"
)

// maxSortLookups limits the memory of one SORT, which keeps the state of every key that it looks up.
const maxSortLookups = 100_000

// sortPattern is the argument of BY or GET. The first '*' stands for an element, and "->" behind it names a field of a hash.
type sortPattern struct {
	self           bool // "#": the element itself
	starred        bool // otherwise it names no key
	prefix, suffix []byte
	field          []byte // its sub; nil for a string
}

func parseSortPattern(arg []byte) sortPattern {
	text, _, _ := bytes.Cut(arg, []byte{0}) // Redis looks no further for '#', '*' and "->"
	star := bytes.IndexByte(text, '*')
	if star < 0 {
		return sortPattern{self: string(text) == "#"}
	}
	p := sortPattern{starred: true, prefix: arg[:star], suffix: arg[star+1:]}
	if arrow := bytes.Index(text[star+1:], []byte("->")); arrow >= 0 && star+1+arrow+2 < len(text) {
		p.suffix, p.field = p.suffix[:arrow], append([]byte{object.SubHashField}, p.suffix[arrow+2:]...)
	}
	return p
}

// leaves reports whether the pattern may name a key outside the slot of key.
func (p *sortPattern) leaves(l command.Layout, key object.KeyRef) bool {
	if !p.starred || object.OneSlotDBs(l).Has(key.DB) {
		return false
	}
	_, tag, _ := bytes.Cut(p.prefix, []byte("{"))
	return bytes.IndexByte(tag, '}') <= 0 || command.Slot(p.prefix) != command.Slot(key.Name)
}

// value returns what the pattern finds under its key.
func (p *sortPattern) value(k *object.KeyState) sortValue {
	if p.field == nil {
		t, found, _ := textOf(k)
		return sortValue{t.Slice(), found}
	}
	if k.Type() != object.TypeHash {
		return sortValue{}
	}
	text, found := k.Element(p.field)
	return sortValue{text, found}
}

// sortValue is a weight or a part of the result.
type sortValue struct {
	text  []byte
	found bool
}

// inline is an operation that a built-in program makes for one of its steps.
type inline struct {
	command.Defaults
	reads object.ReadSet
	eval  func(in *object.Input, v *object.View, m *object.Mutation) resp.Value
}

// Reads implements Op.
func (o *inline) Reads() object.ReadSet { return o.reads }

// Eval implements Op.
func (o *inline) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	return o.eval(in, v, m)
}

// patternSort is one evaluation of a SORT whose patterns name other keys. These are known only once the elements are, so it is a Program.
// It reads the elements, then all weights, then all values of GET, and then stores.
type patternSort struct {
	*sortElements
	steps    *command.Steps
	key      object.KeyRef
	readOnly bool
	events   command.EventClass
	lookups  int
}

// sortProgram returns the operation of a SORT with patterns. name and args are those of the command.
func (l settings) sortProgram(o *sortElements, name string, args [][]byte) *command.Program {
	each := patternSort{sortElements: o, key: o.Keys[o.At(o.first)], readOnly: name == "sort_ro"}
	if l.Events != nil {
		each.events = l.Events()
	}
	p := command.NewProgram(o.Keys, func(s *command.Steps) resp.Value {
		x := each
		x.steps = s
		return x.run()
	})
	p.SetLayout(l.Layout)
	p.PassAs(name, string(args[1]), args[2:], each.key.DB)
	return p
}

func (x *patternSort) run() resp.Value {
	if layout, inSlot := x.steps.InSlot(); inSlot {
		leaves := func(pattern sortPattern) bool { return pattern.leaves(layout, x.key) }
		switch {
		case leaves(x.by):
			return errSortBySlots.Value()
		case slices.ContainsFunc(x.gets, leaves):
			return errSortGetSlots.Value()
		}
	}
	some, err := x.ordered()
	if err != "" {
		return err.Value()
	}
	shown, err := x.lookUpAll(some, x.gets)
	switch {
	case err != "":
		return err.Value()
	case !x.store:
		return sortReply(shown)
	}
	var store command.Op = &inline{reads: object.ReadSet{Keys: x.Keys[:1]}, eval: func(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
		return storeSorted(in, v, m, shown)
	}}
	if x.events != 0 {
		store = &command.Noting{Op: store, Notify: command.NotifyAs("sortstore"), Class: command.EventList, Wanted: x.events}
	}
	return x.steps.Call(store)
}

// read runs a step that only looks at keys. A look that asks to read more changes the step's read set.
func (x *patternSort) read(reads object.ReadSet, look func(v *object.View, m *object.Mutation, next *object.ReadSet)) resp.Error {
	step := &inline{reads: reads}
	step.eval = func(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
		look(v, m, &step.reads)
		return resp.OK()
	}
	var op command.Op = step
	call := x.steps.Call
	if x.readOnly {
		if call = x.steps.Read; x.events&command.EventMiss != 0 {
			op = &command.Missing{Op: op}
		}
	}
	if reply := call(op); reply.IsError() {
		return resp.Error(reply.Str)
	}
	return ""
}

// ordered returns the elements within LIMIT, in the order that is asked for.
func (x *patternSort) ordered() (all [][]byte, err resp.Error) {
	weighed := x.by.starred && !x.unsorted
	reads := object.ReadSet{Keys: []object.KeyRef{x.key}, Elements: x.refs(0)}
	bad := x.read(reads, func(v *object.View, m *object.Mutation, next *object.ReadSet) {
		if weighed {
			all, err = sortable(&v.Keys[0])
		} else {
			all, err = x.selected(&v.Keys[0], m)
			next.Elements = x.refs(0)
		}
	})
	switch {
	case bad != "":
		return nil, bad
	case err != "" || !weighed:
		return all, err
	}
	weights, err := x.lookUpAll(all, []sortPattern{x.by})
	if err != "" {
		return nil, err
	}
	err = x.byWeight(all, weights)
	return x.part(all), err
}

// byWeight sorts elements by their weights, and those of equal weight by their bytes. A missing weight is 0, or with ALPHA the least.
func (x *patternSort) byWeight(all [][]byte, weights []sortValue) resp.Error {
	type weighed struct {
		element []byte
		weight  zsetMember
	}
	list := make([]weighed, len(all))
	for i, w := range weights {
		list[i].element = all[i]
		switch {
		case !w.found:
		case x.alpha:
			list[i].weight = zsetMember{w.text, 1}
		default:
			var ok bool
			if list[i].weight.score, ok = numberOf(w.text); !ok {
				return resp.ErrSortNotDouble
			}
		}
	}
	slices.SortFunc(list, func(a, b weighed) int {
		if c := byRank(a.weight, b.weight); c != 0 {
			return c
		}
		return bytes.Compare(a.element, b.element)
	})
	for i := range list {
		all[i] = list[i].element
	}
	if x.descending {
		slices.Reverse(all)
	}
	return ""
}

// lookUpAll returns what each pattern finds for each element, in one step.
func (x *patternSort) lookUpAll(elements [][]byte, patterns []sortPattern) ([]sortValue, resp.Error) {
	if !slices.ContainsFunc(patterns, func(p sortPattern) bool { return p.starred }) {
		return plainValues(elements, patterns), ""
	}
	if x.lookups += len(elements) * len(patterns); x.lookups > maxSortLookups {
		return nil, errSortLookups
	}
	values := plainValues(elements, patterns)
	var keys command.Union
	var fields []object.ElementRef
	place := make([]int32, len(values))
	for i := range values {
		if p := &patterns[i%len(patterns)]; p.starred {
			place[i] = keys.Add(object.KeyRef{DB: x.key.DB, Name: slices.Concat(p.prefix, elements[i/len(patterns)], p.suffix)})
			if p.field != nil {
				fields = append(fields, object.ElementRef{Key: int(place[i]), Sub: p.field})
			}
		}
	}
	if len(keys.Keys) == 0 {
		return values, ""
	}
	x.steps.CheckLoad(len(keys.Keys) * command.KeyCost)
	return values, x.read(object.ReadSet{Keys: keys.Keys, Elements: fields}, func(v *object.View, _ *object.Mutation, _ *object.ReadSet) {
		for i := range values {
			if p := &patterns[i%len(patterns)]; p.starred {
				values[i] = p.value(&v.Keys[place[i]])
			}
		}
	})
}

// plainValues returns a value for each element and pattern: the element for "#", and none for the other patterns.
func plainValues(elements [][]byte, patterns []sortPattern) (values []sortValue) {
	for _, e := range elements {
		for i := range patterns {
			if values = append(values, sortValue{}); patterns[i].self {
				values[len(values)-1] = sortValue{e, true}
			}
		}
	}
	return values
}
