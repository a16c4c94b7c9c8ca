package command

import (
	"github.com/rondokv/rondo/engine/geo"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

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
func (f geoForm) parse(args [][]byte, db uint8) (Op, resp.Value) {
	o := new(geoSearch)
	p, rest := geoParser{geoForm: f, geoQuery: &o.geoQuery}, args[1:]
	if f.center == centerInOptions && f.stores {
		o.target, rest = rest[:1], rest[1:]
	}
	if o.bad = p.parseArguments(rest[1:]); o.bad == "" {
		o.bad = p.check(args[0])
	}
	o.fill(append([][]byte{rest[0]}, o.target...), 1, db)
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
	case isWord(word, "withdist"):
		p.withDistance = true
	case isWord(word, "withhash"):
		p.withHash = true
	case isWord(word, "withcoord"):
		p.withPoint = true
	case isWord(word, "any"):
		p.any = true
	case isWord(word, "asc"):
		p.direction = 1
	case isWord(word, "desc"):
		p.direction = -1
	case isWord(word, "count") && len(args) > 1:
		return 2, p.parseCount(args[1])
	case p.center == centerInOptions:
		return p.parseSearchOption(args)
	case p.stores && len(args) > 1 && (isWord(word, "store") || isWord(word, "storedist")):
		p.target, p.storeDistance = args[1:2], isWord(word, "storedist")
		return 2, ""
	default:
		return 0, resp.ErrSyntax
	}
	return 1, ""
}

// parseSearchOption is parseOption for the options that only GEOSEARCH and GEOSEARCHSTORE have. An option may be repeated.
func (p *geoParser) parseSearchOption(args [][]byte) (n int, bad resp.Error) {
	switch word := args[0]; {
	case isWord(word, "storedist") && p.stores:
		p.storeDistance = true
		return 1, ""
	case isWord(word, "frommember") && len(args) > 1 && !p.hasPoint:
		p.members = append(p.members, object.Ranked(args[1]))
		return 2, ""
	case isWord(word, "fromlonlat") && len(args) > 2 && len(p.members) == 0:
		p.hasPoint = true
		p.area.Center, bad = parsePoint(args[1:])
		return 3, bad
	case isWord(word, "byradius") && len(args) > 2 && !p.area.Box:
		p.hasRadius = true
		return 3, p.parseRadius(args[1:])
	case isWord(word, "bybox") && len(args) > 3 && !p.hasRadius:
		return 4, p.parseBox(args[1:])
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
