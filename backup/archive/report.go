package archive

import (
	"maps"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Period is the readings of the clock from From to To, both included.
type Period struct {
	From object.HLC `json:"from"`
	To   object.HLC `json:"to"`
}

// Has reports whether a reading is in the period.
func (p Period) Has(t object.HLC) bool { return p.From <= t && t <= p.To }

// Forever is after all readings.
const Forever = object.HLC(math.MaxUint64 - 1)

// Report is all that a node says about its part of the archive. It has no keys and no values.
type Report struct {
	Ring string        `json:"ring"` // the id of the cluster
	Node object.NodeID `json:"node"`

	// Vouched has the periods whose writes are archived, as far as this node has stored them. They ascend.
	Vouched []Period `json:"vouched"`
	Open    bool     `json:"open"`    // the last period can grow; the repository also has false while the node is stopped
	Retired bool     `json:"retired"` // the node is leaving, and stores no more writes
	// Dropped is when the node last gave up records, because its outbox was full or damaged; 0: never.
	Dropped object.HLC `json:"dropped"`

	// Segments says how many segments this node has uploaded, and on how many segments of other nodes Vouched relies.
	Segments map[object.NodeID]uint64 `json:"segments"`
	Latest   object.HLC               `json:"latest"`  // the greatest cut in this node's segments
	Emptied  object.HLC               `json:"emptied"` // the greatest argument of Advance

	// Relied says when each count of another node's segments last rose. All these segments were uploaded before.
	Relied map[object.NodeID]object.HLC `json:"relied,omitempty"`
	// Lost has the cuts of this node's segments that it has found missing or damaged.
	Lost []Period `json:"lost,omitempty"`

	// What the node has seen:
	Members  map[object.NodeID]Period `json:"members"`
	Replicas []ReplicaCount           `json:"replicas"`
	Eras     []Period                 `json:"eras"`    // the readings in each era of the clock
	Flushes  []Flush                  `json:"flushes"` // in its segments
	// Flushers has the flushes of the node's own clients.
	Flushers []Flusher `json:"flushers,omitempty"`

	Placements  []Placement `json:"placements,omitempty"`
	PlacedSince object.HLC  `json:"placed_since,omitempty"` // since when the node notes placements; 0 in a report of release 0.7
}

// ReplicaCount is the number of replicas from a time on.
type ReplicaCount struct {
	From object.HLC `json:"from"`
	N    int        `json:"n"`
}

// Flush is a FLUSHDB or FLUSHALL, which has a stamp in each partition.
type Flush struct {
	Period
	Databases object.DBSet `json:"databases"`
}

const (
	// maxFlushes is how many of the latest flushes a report lists.
	maxFlushes = 100
	// flushMillis is up to which distance two stamps count as one flush.
	flushMillis = 1000
	// maxLost is how many of the latest losses a report lists.
	maxLost = 100
)

// NewReport returns the report of a node that has archived nothing.
func NewReport(ring string, node object.NodeID) *Report {
	return &Report{Ring: ring, Node: node, Segments: map[object.NodeID]uint64{}, Members: map[object.NodeID]Period{}}
}

// Clone returns a copy that shares no memory.
func (r *Report) Clone() *Report {
	c := *r
	c.Segments, c.Members = maps.Clone(r.Segments), maps.Clone(r.Members)
	c.Vouched, c.Replicas, c.Eras, c.Flushes = slices.Clone(r.Vouched), slices.Clone(r.Replicas), slices.Clone(r.Eras), slices.Clone(r.Flushes)
	c.Relied, c.Lost, c.Placements = maps.Clone(r.Relied), slices.Clone(r.Lost), slices.Clone(r.Placements)
	c.Flushers = slices.Clone(r.Flushers)
	return &c
}

// Observed returns the time of the last call of Observe.
func (r *Report) Observed() (latest object.HLC) {
	for _, e := range r.Eras {
		latest = max(latest, e.To)
	}
	return latest
}

// Rely notes that another node has uploaded at least count segments.
func (r *Report) Rely(now object.HLC, node object.NodeID, count uint64) {
	if r.Relied == nil {
		r.Relied = map[object.NodeID]object.HLC{}
	}
	if count > r.Segments[node] || r.Relied[node] == 0 {
		r.Segments[node], r.Relied[node] = max(r.Segments[node], count), now
	}
}

// Lose notes the cuts of unusable segments, and reports whether any of them is new.
func (r *Report) Lose(lost []Period) (news bool) {
	for _, p := range lost[max(len(lost)-maxLost, 0):] {
		if !slices.ContainsFunc(r.Lost, func(known Period) bool { return known.To == p.To }) {
			r.Lost, news = append(r.Lost, p), true
		}
	}
	r.Lost = r.Lost[max(len(r.Lost)-maxLost, 0):]
	return news
}

// Until returns the end of the last vouched period; 0 if there is none.
func (r *Report) Until() object.HLC {
	if len(r.Vouched) == 0 {
		return 0
	}
	return r.Vouched[len(r.Vouched)-1].To
}

// Begin opens a period. REQUIRES: each write with a stamp above since gets a record.
func (r *Report) Begin(since object.HLC) {
	since = max(since, r.Until()+1) // so the periods do not touch
	r.Vouched = append(slices.DeleteFunc(r.Vouched, func(p Period) bool { return p.To < p.From }), Period{since + 1, since})
	r.Open = true
}

// Advance extends the open period. REQUIRES: the node holds no record and no open entry with a stamp up to until.
func (r *Report) Advance(until object.HLC) {
	if r.Emptied = max(r.Emptied, until); r.Open {
		r.Vouched[len(r.Vouched)-1].To = max(r.Until(), until)
	}
}

// Drop stops vouching for the stamps of records that the node gives up.
func (r *Report) Drop(lost Period) {
	for i := range r.Vouched {
		r.Vouched[i].To = min(r.Vouched[i].To, lost.From-1)
	}
	r.Dropped = lost.To
	r.Begin(lost.To)
}

// Observe notes the present ring and era.
func (r *Report) Observe(now object.HLC, members []object.NodeID, replicas int) {
	for _, id := range members {
		p, known := r.Members[id]
		if p.To = now; !known {
			p.From = now
		}
		r.Members[id] = p
	}
	if n := len(r.Replicas); n == 0 || r.Replicas[n-1].N != replicas {
		r.Replicas = append(r.Replicas, ReplicaCount{now, replicas})
	}
	for _, id := range sortedKeys(r.Segments) {
		if id != r.Node {
			r.Rely(now, id, 0) // release 0.7 has noted no time
		}
	}
	r.Eras = widenEra(r.Eras, Period{now, now})
}

// widenEra adds some readings of one era to a list with a period for each era.
func widenEra(eras []Period, p Period) []Period {
	for i, e := range eras {
		if e.From.EraID() == p.From.EraID() {
			eras[i] = Period{min(e.From, p.From), max(e.To, p.To)}
			return eras
		}
	}
	return append(eras, p)
}

// Next returns the name of the next segment, without its checksum.
func (r *Report) Next() Segment {
	return Segment{Node: r.Node, Number: r.Segments[r.Node] + 1, Earlier: r.Latest, Until: r.Emptied}
}

// Uploaded notes that the segment of Next is in the repository.
func (r *Report) Uploaded(s Summary) {
	r.Segments[r.Node]++
	r.Latest, r.Flushes = max(r.Latest, s.Latest), joinFlushes(append(r.Flushes, s.Flushes...))
	r.Flushes = r.Flushes[max(len(r.Flushes)-maxFlushes, 0):]
}

func (r *Report) vouches(t object.HLC) bool {
	return r != nil && (r.Retired && t > r.Until() || slices.ContainsFunc(r.Vouched, func(p Period) bool { return p.Has(t) }))
}
