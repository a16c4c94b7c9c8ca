package corecmd

import (
	"bytes"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// Sets and sorted sets are combined by the same code: a set counts as a sorted set in which each score is 1.

// sources is the read set of an operation on several sets.
type sources struct {
	command.KeyList
	command.Tally
	first    int                 // which argument names the first set to combine; what is before it names the target
	elements []object.ElementRef // of the sets to combine
}

// fill takes the names of the keys. It is called once, when o is where it will stay.
func (o *sources) fill(names [][]byte, first int, db uint8) {
	o.KeyList.Fill(names, 1, db)
	o.first = first
	seen := make([]bool, len(o.Keys))
	for i := first; i < len(names); i++ {
		if p := o.At(i); !seen[p] {
			o.elements = append(o.elements, command.LiveRef(p))
			seen[p] = true
		}
	}
}

// Reads implements Op.
func (o *sources) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys, Elements: o.elements}
}

// aggregate makes one score out of two.
type aggregate func(a, b float64) float64

// addScores gives 0 for two infinities that cancel out, as Redis does.
func addScores(a, b float64) float64 {
	if sum := a + b; !math.IsNaN(sum) {
		return sum
	}
	return 0
}

// The lesser and the greater score; the first one where the other is no number.
func lesserScore(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func greaterScore(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}

// weighted is a source of a combination: members sorted by name, and what their scores are multiplied by.
type weighted struct {
	members []zsetMember
	weight  float64
	size    int // of the source; members may have only those that matter for the result
}

// score gives 0 for the product of 0 and an infinity, as Redis does.
func (w *weighted) score(i int) float64 {
	if s := w.members[i].score * w.weight; !math.IsNaN(s) {
		return s
	}
	return 0
}

// combination is a way to make one set out of several.
type combination uint8

const (
	setUnion combination = iota
	setIntersection
	setDifference
)

// of returns the result, sorted by name.
func (c combination) of(sets []weighted, a aggregate) []zsetMember {
	switch c {
	case setIntersection:
		return intersect(sets, a)
	case setDifference:
		return subtract(sets, a)
	}
	return unite(sets, a)
}

// bySize sorts the sources as Redis does before it adds their scores up: the order of sums shows in the last digits.
func bySize(sets []weighted) {
	slices.SortStableFunc(sets, func(a, b weighted) int { return a.size - b.size })
}

// unite is SUNION and ZUNION: https://redis.io/commands/zunion
func unite(sets []weighted, a aggregate) []zsetMember {
	bySize(sets)
	size := 0
	for i := range sets {
		size += len(sets[i].members)
	}
	all := make([]zsetMember, 0, size)
	for i := range sets {
		for j, m := range sets[i].members {
			all = append(all, zsetMember{m.name, sets[i].score(j)})
		}
	}
	slices.SortStableFunc(all, func(a, b zsetMember) int { return bytes.Compare(a.name, b.name) })
	kept := all[:0]
	for _, m := range all {
		if last := len(kept) - 1; last >= 0 && bytes.Equal(kept[last].name, m.name) {
			kept[last].score = a(kept[last].score, m.score)
			continue
		}
		kept = append(kept, m)
	}
	return kept
}

// intersect is SINTER and ZINTER: https://redis.io/commands/zinter
func intersect(sets []weighted, a aggregate) []zsetMember {
	bySize(sets)
	all := make([]zsetMember, len(sets[0].members))
	for i, m := range sets[0].members {
		all[i] = zsetMember{m.name, sets[0].score(i)}
	}
	for i := range sets[1:] {
		other := &sets[1+i]
		all = matching(all, other.members, true, func(m *zsetMember, score float64) { m.score = a(m.score, score*other.weight) })
	}
	return all
}

// subtract is SDIFF and ZDIFF: https://redis.io/commands/zdiff
func subtract(sets []weighted, a aggregate) []zsetMember {
	return matching(sets[0].members, unite(sets[1:], a), false, nil)
}

// matching returns what of a is in b, or what is not. found is called for each member that is, with its score in b.
func matching(a, b []zsetMember, inBoth bool, found func(m *zsetMember, score float64)) []zsetMember {
	kept := make([]zsetMember, 0, len(a))
	for _, m := range a {
		for len(b) > 0 && bytes.Compare(b[0].name, m.name) < 0 {
			b = b[1:]
		}
		same := len(b) > 0 && bytes.Equal(b[0].name, m.name)
		if same != inBoth {
			continue
		}
		if same {
			found(&m, b[0].score)
		}
		kept = append(kept, m)
	}
	return kept
}

// combined is a union, an intersection or a difference, which it shows, stores or counts.
type combined struct {
	sources
	combining
	operands  operands  // none if all sources are read whole
	weights   []float64 // nil for 1 each
	aggregate aggregate
	counts    bool // AGGREGATE COUNT: every score is taken as 1
	scores    bool
	limit     int64
	bad       resp.Error // what is wrong with the options: Redis looks at the keys first
}

// combining is what the name of such a command says.
type combining struct {
	name    string
	combine combination
	store   bool // the first key is the target
	count   bool // the reply is a number
	plain   bool // no weights, no aggregate
	sets    bool // the sources and the result are sets
}

// on returns the operation on some keys. The target, if there is one, is the first.
func (f combining) on(keys [][]byte, db uint8) *combined {
	o := &combined{combining: f, aggregate: addScores, limit: math.MaxInt64}
	o.fill(keys, f.targets(), db)
	if o.countsOneKey() {
		o.elements[0] = object.ElementRef{Count: true}
	}
	if f.combine == setUnion || len(o.elements) == 1 {
		return o
	}
	o.operands = operands{kinds: []byte{object.SubSetMember}, subtract: f.combine == setDifference}
	if !f.sets {
		o.operands.kinds = append(o.operands.kinds, object.SubZSetMember)
	}
	for _, e := range o.elements {
		o.operands.all = append(o.operands.all, operand{key: e.Key, first: smallSet})
	}
	o.operands.all[0].whole = o.operands.subtract
	o.elements = o.operands.reads()
	return o
}

// Reads implements Op.
func (o *combined) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys, Elements: o.elements, Open: o.operands.looksUp(), Confined: true}
}

// countsOneKey reports whether the reply is the size of the only source.
func (o *combined) countsOneKey() bool { return o.count && len(o.Keys) == 1 }

func (f combining) targets() int {
	if f.store {
		return 1
	}
	return 0
}

// combiningSets parses SINTER, SUNION and SDIFF, or with store their variants that store the result.
func combiningSets(c combination, store bool) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		return combining{combine: c, store: store, sets: true}.on(args[1:], db), resp.Value{}
	}
}

// parseCountCommon parses SINTERCARD: https://redis.io/commands/sintercard
func parseCountCommon(args [][]byte, db uint8) (command.Op, resp.Value) {
	n, ok := resp.ParseInt(args[1])
	switch {
	case !ok || n < 1:
		return nil, resp.ErrNumKeys.Value()
	case n > int64(len(args)-2):
		return nil, resp.ErrNumKeysArgs.Value()
	}
	o := combining{combine: setIntersection, count: true, plain: true, sets: true}.on(args[2:2+n], db)
	if bad := o.parseOptions(args[2+n:], int(n)); bad != "" {
		return nil, bad.Value()
	}
	return o, resp.Value{}
}

// parse parses the commands on sorted sets.
func (f combining) parse(args [][]byte, db uint8) (command.Op, resp.Value) {
	at := 1 + f.targets()
	n, ok := resp.ParseInt(args[at])
	switch {
	case !ok:
		return nil, resp.ErrNotInteger.Value()
	case n < 1:
		return nil, resp.NeedsInputKey(f.name).Value()
	case n > int64(len(args)-at-1):
		return nil, resp.ErrSyntax.Value()
	}
	end := at + 1 + int(n)
	o := f.on(slices.Concat(args[1:at], args[at+1:end]), db)
	o.bad = o.parseOptions(args[end:], int(n))
	return o, resp.Value{}
}

func (o *combined) parseOptions(options [][]byte, keys int) resp.Error {
	for len(options) > 0 {
		switch {
		case !o.plain && len(options) > keys && command.IsWord(options[0], "weights"):
			o.weights = make([]float64, keys)
			for i := range o.weights {
				var ok bool
				if o.weights[i], ok = resp.ParseFloat(options[1+i]); !ok {
					return resp.ErrWeightNotFloat
				}
			}
			options = options[1+keys:]
		case !o.plain && len(options) > 1 && command.IsWord(options[0], "aggregate"):
			switch o.counts = command.IsWord(options[1], "count"); {
			case o.counts, command.IsWord(options[1], "sum"):
				o.aggregate = addScores
			case command.IsWord(options[1], "min"):
				o.aggregate = lesserScore
			case command.IsWord(options[1], "max"):
				o.aggregate = greaterScore
			default:
				return resp.ErrSyntax
			}
			options = options[2:]
		case !o.store && !o.count && command.IsWord(options[0], "withscores"):
			o.scores, options = true, options[1:]
		case o.count && len(options) > 1 && command.IsWord(options[0], "limit"):
			n, ok := resp.ParseInt(options[1])
			if !ok || n < 0 {
				return resp.ErrNegativeLimit
			}
			if o.limit = n; n == 0 { // none
				o.limit = math.MaxInt64
			}
			options = options[2:]
		default:
			return resp.ErrSyntax
		}
	}
	return ""
}

// Eval implements Op.
func (o *combined) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.BeginLookups()
	for i := o.first; i < o.Named(); i++ {
		k := &v.Keys[o.At(i)]
		o.AddLookup(k)
		if err := command.Mismatch(k, object.TypeSet); err != "" && (o.sets || k.Type() != object.TypeSortedSet) {
			return err.Value()
		}
	}
	if o.bad != "" {
		return o.bad.Value()
	}
	if o.countsOneKey() {
		return resp.Int(min(int64(memberCount(&v.Keys[0])), o.limit))
	}
	limited := o.limit < math.MaxInt64
	if limited && int64(len(intersect(o.inputs(v), o.aggregate))) >= o.limit { // further members cannot change the reply
		return resp.Int(o.limit)
	}
	widened := o.operands.all != nil && o.operands.widen(v, limited)
	if widened {
		o.elements = o.operands.reads()
		m.ReadMore()
		return resp.Value{}
	}
	all := o.combine.of(o.inputs(v), o.aggregate)
	switch {
	case o.count:
		return resp.Int(min(int64(len(all)), o.limit))
	case o.sets && o.store:
		return storeResult(m, 0, &v.Keys[0], len(all), func(i int) (sub, value []byte) { return object.Member(all[i].name), nil })
	case o.sets:
		members := make([]command.Element, len(all))
		for i := range all {
			members[i].Name = all[i].name
		}
		return memberSet(members)
	case o.store:
		return storeZSet(m, 0, &v.Keys[0], all)
	}
	slices.SortFunc(all, byRank)
	return zsetReply(all, o.scores)
}

// inputs returns the sources in the order of the arguments. Without scores, a set that is named many times is taken twice at most. That is
// enough for SDIFF to subtract it from itself.
func (o *combined) inputs(v *object.View) (sets []weighted) {
	times := make([]int, len(v.Keys))
	for i := range o.Named() - o.first {
		key := o.At(o.first + i)
		if times[key]++; o.sets && times[key] > 2 {
			continue
		}
		w := weighted{members: membersByName(&v.Keys[key]), weight: 1, size: memberCount(&v.Keys[key])}
		if o.weights != nil {
			w.weight = o.weights[i]
		}
		if o.counts {
			for j := range w.members {
				w.members[j].score = 1
			}
		}
		sets = append(sets, w)
	}
	return sets
}

// An intersection has only members of its smallest source, and a difference only members of its first. That source is the base. It is read
// whole, and its members are looked up in each source that is much larger. A count with a LIMIT first tries growing prefixes of the base.

const (
	// smallSet is how many members of each source are read at first. So small sets need one round trip in a cluster.
	smallSet = 256
	// lookupRatio is how many times larger than the base a source must be for lookups to be cheaper than a scan.
	lookupRatio = 8
	// maxLookupRounds is how often the base may turn out to have new members before a source is read whole.
	maxLookupRounds = 4
)

// operand is what an intersection or a difference reads of one source: its first members, some members by name, or all.
type operand struct {
	key    int
	first  int // how many of the first members
	whole  bool
	subs   [][]byte // of the members that are looked up, sorted
	rounds int      // how often subs has grown
}

// operands are the distinct sources of an intersection or a difference, in the order of the arguments.
type operands struct {
	all      []operand
	kinds    []byte // of the elements that the command accepts
	subtract bool
}

func runOfKind(kind byte, most int) *object.Run {
	return &object.Run{From: []byte{kind}, To: []byte{kind + 1}, Most: most}
}

func memberCount(k *object.KeyState) int { return k.Count(command.ElementKind(k.Type())) }

// reads returns the elements of the read set.
func (o *operands) reads() (refs []object.ElementRef) {
	for _, p := range o.all {
		switch {
		case p.whole:
			refs = append(refs, command.LiveRef(p.key))
		case p.subs != nil:
			refs = append(refs, object.ElementRef{Key: p.key, Count: true}) // scores are added in the order of the sizes
			for _, sub := range p.subs {
				refs = append(refs, object.ElementRef{Key: p.key, Sub: sub})
			}
		default:
			for _, kind := range o.kinds {
				refs = append(refs, object.ElementRef{Key: p.key, Run: runOfKind(kind, p.first)})
			}
		}
	}
	return refs
}

// looksUp reports whether the read set has names that were found in other rows.
func (o *operands) looksUp() bool {
	return slices.ContainsFunc(o.all, func(p operand) bool { return p.subs != nil })
}

// complete reports whether the view has all members of a source.
func (o *operands) complete(p *operand, k *object.KeyState) bool {
	if p.whole || p.subs != nil {
		return p.whole
	}
	return memberCount(k) < smallSet && !slices.ContainsFunc(o.kinds, func(kind byte) bool { return !k.Reaches(runOfKind(kind, 0)) })
}

// widen extends the read set if the view does not decide the result, and reports whether it has. limited says that a part of the result may
// be enough.
func (o *operands) widen(v *object.View, limited bool) (widened bool) {
	base := &o.all[0]
	for i := 1; i < len(o.all) && !o.subtract; i++ {
		if p := &o.all[i]; memberCount(&v.Keys[p.key]) < memberCount(&v.Keys[base.key]) {
			base = p
		}
	}
	if limited && o.widenPrefix(v, base) {
		return true
	}
	from := &v.Keys[base.key]
	size, known := memberCount(from), o.complete(base, from)
	for i := range o.all {
		p := &o.all[i]
		switch k := &v.Keys[p.key]; {
		case o.complete(p, k):
		case memberCount(k) <= lookupRatio*size || size > maxRun:
			p.whole, widened = true, true
		case known:
			widened = p.lookUp(from, command.ElementKind(k.Type())) || widened
		}
	}
	return widened
}

// widenPrefix looks the first members of the base up in the other sources, or else reads more of them. It returns false once reading the
// whole base is cheaper.
func (o *operands) widenPrefix(v *object.View, base *operand) (widened bool) {
	from := &v.Keys[base.key]
	most := min(memberCount(from)/lookupRatio, maxRun)
	if base.whole || base.subs != nil || base.first > most {
		return false
	}
	for i := range o.all {
		p := &o.all[i]
		if k := &v.Keys[p.key]; p != base && !o.complete(p, k) {
			widened = p.lookUp(from, command.ElementKind(k.Type())) || widened
		}
	}
	if !widened {
		base.first *= lookupRatio
	}
	return base.first <= most
}

// lookUp adds the members of the base to those that are read by name, and reports whether any was new.
func (p *operand) lookUp(base *object.KeyState, kind byte) bool {
	had := len(p.subs)
	for name := range base.Live(command.ElementKind(base.Type())) {
		sub := append([]byte{kind}, name...)
		if _, asked := slices.BinarySearchFunc(p.subs[:had], sub, bytes.Compare); !asked {
			p.subs = append(p.subs, sub)
		}
	}
	if len(p.subs) == had {
		return false
	}
	slices.SortFunc(p.subs, bytes.Compare)
	p.rounds++
	p.whole = p.rounds > maxLookupRounds
	return true
}
