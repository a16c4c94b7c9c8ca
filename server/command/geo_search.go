package command

import (
	"cmp"
	"math"
	"slices"

	"github.com/rondokv/rondo/engine/geo"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// geoSearch is GEOSEARCH and its variants. Key 0 is the sorted set. It reads one run of the index by score for each range that covers its
// area. A search around a member has to read that member first, and runs twice.
type geoSearch struct {
	keyList
	tally
	geoQuery
	cover []geo.Range // what it reads; empty until the center is known
	most  int         // with ANY, how many members it reads of each range; 0 for all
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
}

func (o *geoSearch) runOf(r geo.Range) *object.Run {
	return &object.Run{From: object.ScoreBound(r.From, false), To: object.ScoreBound(r.To, false), Most: o.most}
}

// Reads implements Op.
func (o *geoSearch) Reads() object.ReadSet {
	if o.tries > maxTries {
		return object.ReadSet{Keys: o.keys, Elements: []object.ElementRef{liveRef(0)}}
	}
	refs := make([]object.ElementRef, 0, len(o.cover)+len(o.members))
	for _, r := range o.cover {
		refs = append(refs, object.ElementRef{Run: o.runOf(r)})
	}
	for _, sub := range o.members {
		refs = append(refs, object.ElementRef{Sub: sub})
	}
	return object.ReadSet{Keys: o.keys, Elements: refs}
}

// Eval implements Op.
func (o *geoSearch) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.lookUp(k)
	if bad := cmp.Or(mismatch(k, object.TypeSortedSet), o.locate(k), o.bad); bad != "" {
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
	return storeZSet(m, o.at(1), &v.Keys[o.at(1)], members)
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

// find returns the members in the area in the order of their scores; with ANY, only the first. It is false when more is to be read.
func (o *geoSearch) find(k *object.KeyState) (matches []geoMatch, ok bool) {
	if len(o.members) > 0 {
		// A view of a small set may have all members already. But replicas compare only what Reads names.
		if cover := o.area.Cover(); !slices.Equal(cover, o.cover) {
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
			if !inside {
				continue
			}
			if matches = append(matches, geoMatch{zsetMember{e.Sub[1:], score}, meters}); o.any && int64(len(matches)) == o.count {
				return matches, true
			}
		}
		if !enough || o.most > 0 && len(members) == o.most {
			o.widen()
			return nil, false
		}
	}
	return matches, true
}

// widen makes the next evaluation read more of each range, or all members if it has read whole ranges in vain.
func (o *geoSearch) widen() {
	const growth = 8
	switch {
	case o.most == 0:
		o.tries++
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
