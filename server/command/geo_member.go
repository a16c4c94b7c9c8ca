package command

import (
	"strconv"

	"github.com/rondokv/rondo/engine/geo"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// parseGeoAdd parses GEOADD, which is a ZADD: https://redis.io/commands/geoadd
func parseGeoAdd(args [][]byte, db uint8) (Op, resp.Value) {
	o, triples := new(addZSet), args[2:]
	for len(triples) > 0 && (isWord(triples[0], "nx") || isWord(triples[0], "xx") || isWord(triples[0], "ch")) {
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
	case isWord(arg, "m"):
		return 1, ""
	case isWord(arg, "km"):
		return 1000, ""
	case isWord(arg, "ft"):
		return 0.3048, ""
	case isWord(arg, "mi"):
		return 1609.34, "" // Redis's mile
	}
	return 0, resp.ErrGeoUnit
}

// parseGeoDist parses GEODIST: https://redis.io/commands/geodist
func parseGeoDist(args [][]byte, db uint8) (Op, resp.Value) {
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
