package corecmd

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/datatype/geo"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// parseGeoAdd parses GEOADD, which is a ZADD: https://redis.io/commands/geoadd
func parseGeoAdd(args [][]byte, db uint8) (command.Op, resp.Value) {
	o, triples := new(addZSet), args[2:]
	for len(triples) > 0 && (command.IsWord(triples[0], "nx") || command.IsWord(triples[0], "xx") || command.IsWord(triples[0], "ch")) {
		o.options.parseWord(triples[0])
		triples = triples[1:]
	}
	if len(triples) == 0 || len(triples)%3 != 0 || o.options.nx && o.options.xx {
		return nil, resp.ErrSyntax.Value()
	}
	o.scores = make([]float64, len(triples)/3)
	for i := range o.scores {
		p, bad := parsePoint(triples[3*i:])
		if bad != "" {
			return nil, bad.Value()
		}
		o.scores[i] = p.Score()
	}
	o.fill(object.TypeSortedSet, args[1], db, triples[2:], 3)
	return o, resp.Value{}
}

// parsePoint reads a longitude and a latitude from the start of args.
func parsePoint(args [][]byte) (geo.Point, resp.Error) {
	longitude, ok := resp.ParseFloat(args[0])
	latitude, ok2 := resp.ParseFloat(args[1])
	p := geo.Point{Longitude: longitude, Latitude: latitude}
	switch {
	case !ok || !ok2:
		return p, resp.ErrNotFloat
	case !p.Valid():
		return p, resp.InvalidPosition(longitude, latitude)
	}
	return p, ""
}

// parseUnit returns the length of a unit in meters.
func parseUnit(arg []byte) (float64, resp.Error) {
	switch {
	case command.IsWord(arg, "m"):
		return 1, ""
	case command.IsWord(arg, "km"):
		return 1000, ""
	case command.IsWord(arg, "ft"):
		return 0.3048, ""
	case command.IsWord(arg, "mi"):
		return 1609.34, "" // Redis's mile
	}
	return 0, resp.ErrGeoUnit
}

// parseGeoDist parses GEODIST: https://redis.io/commands/geodist
func parseGeoDist(args [][]byte, db uint8) (command.Op, resp.Value) {
	unit, bad := 1.0, resp.Error("")
	if len(args) > 5 {
		bad = resp.ErrSyntax
	} else if len(args) == 5 {
		unit, bad = parseUnit(args[4])
	}
	if bad != "" {
		return nil, bad.Value()
	}
	return onElements(object.TypeSortedSet, args[1], db, args[2:4], func(o *namedElements, _ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
		from, found := k.Element(o.elements[o.at(0)].Sub)
		to, found2 := k.Element(o.elements[o.at(1)].Sub)
		if !found || !found2 {
			return resp.Nil()
		}
		return distanceReply(geo.Distance(positionOf(from), positionOf(to)) / unit)
	}), resp.Value{}
}

// positionOf returns the position of a member with this stored score.
func positionOf(value []byte) geo.Point { return geo.At(object.Score(value)) }

// distanceReply is a string in RESP3 too.
func distanceReply(distance float64) resp.Value {
	return resp.BulkString(strconv.FormatFloat(distance, 'f', 4, 64))
}

func pointReply(p geo.Point) resp.Value {
	return resp.Array(resp.Decimal(p.Longitude), resp.Decimal(p.Latitude))
}

// elementPosition is the reply of GEOPOS for one member.
func elementPosition(value []byte, found bool) resp.Value {
	if !found {
		return resp.NilArray()
	}
	return pointReply(positionOf(value))
}

// elementGeohash is the reply of GEOHASH for one member.
func elementGeohash(value []byte, found bool) resp.Value {
	if !found {
		return resp.Nil()
	}
	return resp.BulkString(positionOf(value).Geohash())
}

// geoQuery is what the arguments of a search ask for.
type geoQuery struct {
	area geo.Area
	unit float64 // in meters
	// members are the subs of the members that are named as the center. Each must exist, and the last counts.
	members [][]byte

	count     int64 // 0 for all
	any       bool
	direction int // 1 for ASC, -1 for DESC, 0 for no order

	withDistance, withHash, withPoint bool

	target        [][]byte // the key to store in, or empty
	storeDistance bool

	// Redis looks at the key and at the members before it has read all arguments, so Eval returns these errors. badRadius is that
	// of GEORADIUSBYMEMBER, which ignores the radius if the key is missing.
	bad, badRadius resp.Error
}

// geoCenter says where a command has the center of its area.
type geoCenter uint8

const (
	centerInOptions geoCenter = iota // GEOSEARCH
	centerPoint                      // GEORADIUS
	centerMember                     // GEORADIUSBYMEMBER
)

// geoForm is a search command: what its name says of its arguments.
type geoForm struct {
	center geoCenter
	stores bool
}

// geoParser reads the arguments of one search.
type geoParser struct {
	geoForm
	*geoQuery
	hasPoint, hasRadius bool
}

// parse parses GEOSEARCH and its variants: https://redis.io/commands/geosearch
func (f geoForm) parse(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := new(geoSearch)
	p, rest := geoParser{geoForm: f, geoQuery: &o.geoQuery}, args[1:]
	if f.center == centerInOptions && f.stores {
		o.target, rest = rest[:1], rest[1:]
	}
	if o.bad = p.parseArguments(rest[1:]); o.bad == "" {
		o.bad = p.check(args[0])
	}
	o.Fill(append([][]byte{rest[0]}, o.target...), 1, db)
	o.begin()
	return o, resp.Value{}
}

// parseArguments reads the arguments behind the key.
func (p *geoParser) parseArguments(args [][]byte) (bad resp.Error) {
	switch p.center {
	case centerPoint:
		if p.area.Center, bad = parsePoint(args); bad == "" {
			bad = p.parseRadius(args[2:])
		}
		args = args[4:]
	case centerMember:
		p.members, p.badRadius = [][]byte{object.Ranked(args[0])}, p.parseRadius(args[1:])
		args = args[3:]
	}
	for n := 0; bad == "" && len(args) > 0; args = args[n:] {
		n, bad = p.parseOption(args)
	}
	return bad
}

// parseOption reads one option from the start of args, and returns how many arguments it has.
func (p *geoParser) parseOption(args [][]byte) (int, resp.Error) {
	switch word := args[0]; {
	case command.IsWord(word, "withdist"):
		p.withDistance = true
	case command.IsWord(word, "withhash"):
		p.withHash = true
	case command.IsWord(word, "withcoord"):
		p.withPoint = true
	case command.IsWord(word, "any"):
		p.any = true
	case command.IsWord(word, "asc"):
		p.direction = 1
	case command.IsWord(word, "desc"):
		p.direction = -1
	case command.IsWord(word, "count") && len(args) > 1:
		return 2, p.parseCount(args[1])
	case p.center == centerInOptions:
		return p.parseSearchOption(args)
	case p.stores && len(args) > 1 && (command.IsWord(word, "store") || command.IsWord(word, "storedist")):
		p.target, p.storeDistance = args[1:2], command.IsWord(word, "storedist")
		return 2, ""
	default:
		return 0, resp.ErrSyntax
	}
	return 1, ""
}

// parseSearchOption is parseOption for the options that only GEOSEARCH and GEOSEARCHSTORE have. An option may be repeated.
func (p *geoParser) parseSearchOption(args [][]byte) (n int, bad resp.Error) {
	switch word := args[0]; {
	case command.IsWord(word, "storedist") && p.stores:
		p.storeDistance = true
		return 1, ""
	case command.IsWord(word, "frommember") && len(args) > 1 && !p.hasPoint:
		p.members = append(p.members, object.Ranked(args[1]))
		return 2, ""
	case command.IsWord(word, "fromlonlat") && len(args) > 2 && len(p.members) == 0:
		p.hasPoint = true
		p.area.Center, bad = parsePoint(args[1:])
		return 3, bad
	case command.IsWord(word, "byradius") && len(args) > 2 && !p.area.Box:
		p.hasRadius = true
		return 3, p.parseRadius(args[1:])
	case command.IsWord(word, "bybox") && len(args) > 3 && !p.hasRadius:
		return 4, p.parseBox(args[1:])
	case command.IsWord(word, "bypolygon"):
		return 0, resp.NotSupported("bypolygon", "search BYBOX with WITHCOORD, and filter the result")
	}
	return 0, resp.ErrSyntax
}

// check returns the error of options that do not fit together.
func (p *geoParser) check(name []byte) resp.Error {
	search := p.center == centerInOptions
	switch {
	case len(p.target) > 0 && p.hasDetails() && search:
		return resp.ErrGeoSearchStore
	case len(p.target) > 0 && p.hasDetails():
		return resp.ErrGeoRadiusStore
	case search && !p.hasPoint && len(p.members) == 0:
		return resp.NeedsGeoCenter(name)
	case search && !p.hasRadius && !p.area.Box:
		return resp.NeedsGeoShape(name)
	case p.any && p.count == 0:
		return resp.ErrGeoAny
	}
	return ""
}

// hasDetails reports whether the reply shows more of a member than its name.
func (q *geoQuery) hasDetails() bool { return q.withDistance || q.withHash || q.withPoint }

func (q *geoQuery) parseCount(arg []byte) resp.Error {
	var ok bool
	if q.count, ok = resp.ParseInt(arg); !ok {
		return resp.ErrNotInteger
	}
	if q.count <= 0 {
		return resp.ErrGeoCount
	}
	return ""
}

// parseRadius reads a radius and its unit from the start of args.
func (q *geoQuery) parseRadius(args [][]byte) (bad resp.Error) {
	radius, ok := resp.ParseFloat(args[0])
	switch {
	case !ok:
		return resp.ErrGeoRadius
	case radius < 0:
		return resp.ErrGeoRadiusSign
	}
	q.unit, bad = parseUnit(args[1])
	q.area.Radius = radius * q.unit
	return bad
}

// parseBox reads a width, a height and their unit from the start of args.
func (q *geoQuery) parseBox(args [][]byte) (bad resp.Error) {
	width, ok := resp.ParseFloat(args[0])
	height, ok2 := resp.ParseFloat(args[1])
	switch {
	case !ok:
		return resp.ErrGeoWidth
	case !ok2:
		return resp.ErrGeoHeight
	case width < 0 || height < 0:
		return resp.ErrGeoBoxSign
	}
	q.unit, bad = parseUnit(args[2])
	q.area.Box, q.area.Width, q.area.Height = true, width*q.unit, height*q.unit
	return bad
}

// geoSearch is GEOSEARCH and its variants. Key 0 is the sorted set. It reads one run of the index by score for each range that covers its
// area. A search around a member has to read that member first, and runs twice.
type geoSearch struct {
	command.KeyList
	command.Tally
	geoQuery
	cover []geo.Range // what it reads; empty until the center is known
	most  int         // with COUNT, how many members it reads of each range; 0 for all
	probe float64     // the radius that it reads in place of the area; 0 for none. See geo_nearest.go
	tries int         // how often the center has moved, or whole ranges were too few: after maxTries it reads all members
}

// geoMatch is a member in the area.
type geoMatch struct {
	zsetMember
	meters float64
}

// begin chooses what the first evaluation reads.
func (o *geoSearch) begin() {
	if o.bad != "" {
		return
	}
	if len(o.members) == 0 {
		o.cover = o.area.Cover()
	}
	if o.any && o.count < math.MaxInt32 {
		o.most = int(o.count)
	}
	if o.wantsNearest() {
		o.most = max(crowdedRange, crowdedFactor*int(o.count))
	}
}

func (o *geoSearch) runOf(r geo.Range) *object.Run {
	return &object.Run{From: object.ScoreBound(r.From, false), To: object.ScoreBound(r.To, false), Most: o.most}
}

// Reads implements Op.
func (o *geoSearch) Reads() object.ReadSet {
	if o.tries > maxTries {
		return object.ReadSet{Keys: o.Keys, Elements: []object.ElementRef{command.LiveRef(0)}}
	}
	refs := make([]object.ElementRef, 0, len(o.cover)+len(o.members))
	for _, r := range o.cover {
		refs = append(refs, object.ElementRef{Run: o.runOf(r)})
	}
	for _, sub := range o.members {
		refs = append(refs, object.ElementRef{Sub: sub})
	}
	return object.ReadSet{Keys: o.Keys, Elements: refs}
}

// Eval implements Op.
func (o *geoSearch) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.LookUp(k)
	if bad := cmp.Or(command.Mismatch(k, object.TypeSortedSet), o.locate(k), o.bad); bad != "" {
		return bad.Value()
	}
	var matches []geoMatch
	if len(o.members) == 0 || k.Exists() {
		var ok bool
		if matches, ok = o.find(k); !ok {
			m.ReadMore()
			return resp.Value{}
		}
	}
	matches = o.arrange(matches)
	if len(o.target) == 0 {
		return o.reply(matches)
	}
	members := make([]zsetMember, len(matches))
	for i := range matches {
		if members[i] = matches[i].zsetMember; o.storeDistance {
			members[i].score = matches[i].meters / o.unit
		}
	}
	return storeZSet(m, o.At(1), &v.Keys[o.At(1)], members)
}

// locate makes the named member the center of the area.
func (o *geoSearch) locate(k *object.KeyState) resp.Error {
	if !k.Exists() {
		return ""
	}
	for _, sub := range o.members {
		value, found := k.Element(sub)
		if !found {
			return resp.ErrGeoMember
		}
		o.area.Center = positionOf(value)
	}
	return o.badRadius
}

// find returns the members in both the area and the probe, in the order of their scores; with ANY, only the first. It is false when more
// is to be read.
func (o *geoSearch) find(k *object.KeyState) (matches []geoMatch, ok bool) {
	if o.tries > maxTries && o.wantsNearest() { // the view has all members
		o.most, o.probe = 0, 0
		o.cover = o.area.Cover()
	}
	if len(o.members) > 0 {
		// A view of a small set may have all members already. But replicas compare only what Reads names.
		if cover := o.searched().Cover(); !slices.Equal(cover, o.cover) {
			if o.cover, o.tries = cover, o.tries+1; o.tries <= maxTries+1 {
				return nil, false
			}
		}
	}
	for _, r := range o.cover {
		members, enough := k.Ranked(o.runOf(r))
		for _, e := range members {
			score := object.Score(e.Row.Value)
			meters, inside := o.area.Contains(geo.At(score))
			if !inside || o.probe > 0 && meters > o.probe {
				continue
			}
			if matches = append(matches, geoMatch{zsetMember{e.Sub[1:], score}, meters}); o.any && int64(len(matches)) == o.count {
				return matches, true
			}
		}
		if !enough || o.most > 0 && len(members) == o.most {
			o.readOtherwise(k)
			return nil, false
		}
	}
	if o.probe > 0 && int64(len(matches)) < o.count {
		o.growProbe()
		return nil, false
	}
	return matches, true
}

// readOtherwise follows a range that the view lacks in part. The next evaluation reads a smaller probe, or more of each range, or all members
// if it has read whole ranges in vain.
func (o *geoSearch) readOtherwise(k *object.KeyState) {
	const growth = 8
	switch {
	case o.most == 0:
		o.tries++
	case o.wantsNearest():
		o.shrinkProbe(k)
	case o.most > math.MaxInt32/growth:
		o.most = 0
	default:
		o.most *= growth
	}
}

// arrange sorts the matches, and applies COUNT. Without ANY, COUNT takes the nearest.
func (q *geoQuery) arrange(matches []geoMatch) []geoMatch {
	direction := q.direction
	if direction == 0 && q.count > 0 && !q.any {
		direction = 1
	}
	if direction != 0 {
		slices.SortFunc(matches, func(a, b geoMatch) int {
			if a.meters == b.meters {
				return byRank(a.zsetMember, b.zsetMember)
			}
			return direction * cmp.Compare(a.meters, b.meters)
		})
	}
	if q.count > 0 && q.count < int64(len(matches)) {
		return matches[:q.count]
	}
	return matches
}

func (q *geoQuery) reply(matches []geoMatch) resp.Value {
	elems := make([]resp.Value, len(matches))
	for i, match := range matches {
		if elems[i] = resp.Bulk(match.name); !q.hasDetails() {
			continue
		}
		details := append(make([]resp.Value, 0, 4), elems[i])
		if q.withDistance {
			details = append(details, distanceReply(match.meters/q.unit))
		}
		if q.withHash {
			details = append(details, resp.Int(int64(match.score)))
		}
		if q.withPoint {
			details = append(details, pointReply(geo.At(match.score)))
		}
		elems[i] = resp.Array(details...)
	}
	return resp.Array(elems...)
}
