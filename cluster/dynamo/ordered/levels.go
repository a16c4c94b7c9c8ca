package ordered

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// levelOf returns the write level of a write, and the read level of a read.
func levelOf(r *request.Call) quorum.Choice {
	if r.Write {
		return r.WriteLevel
	}
	return r.ReadLevel
}

// Needs reports whether a request can run only on the log: it writes or reads at a majority, or an earlier try may be an entry.
func Needs(en *local.Env, r *request.Call, reads *object.ReadSet) bool {
	majority := func(c quorum.Choice) bool {
		return !c.Sloppy && c.Level.ReadsMajority(len(en.Place.IDs), en.Place.Ring)
	}
	asks := majority(levelOf(r)) || !reads.Blind && majority(r.ReadLevel)
	return asks || r.From.Register || r.Repeat != nil
}

// SuitsWeak reports whether the log can serve a weak write as well as the Dynamo path can. A leader may be in another datacenter, and a log has
// no fallbacks.
func SuitsWeak(en *local.Env, r *request.Call) bool {
	level := r.WriteLevel.Level
	if level.Local() {
		return en.Place.Ring.OneDatacenter()
	}
	unhealthy := func(id object.NodeID) bool { return !en.Healthy(id) }
	return !exceedsMajority(en, level) || !slices.ContainsFunc(en.Place.IDs, unhealthy)
}

// exceedsMajority reports whether some majority of the replicas does not meet a level.
func exceedsMajority(en *local.Env, l quorum.Level) bool {
	switch l {
	case quorum.Quorum, quorum.Linear, quorum.Any:
		return false
	case quorum.All, quorum.EachQuorum:
		return true
	case quorum.LocalOne, quorum.LocalQuorum:
		return !en.Place.Ring.OneDatacenter()
	}
	return int(l) > quorum.Majority(len(en.Place.IDs))
}

// weakOverlaps reports whether the replicas of a weak level can meet every majority, although the log knows nothing of such operations.
func (o *Role) weakOverlaps() bool { return len(o.Place.IDs)%2 == 0 || !o.Place.Ring.OneDatacenter() }

// isEager reports whether this node's own rows meet both levels of a write. An entry must see all earlier entries of its node, because it
// continues their numbers.
func (o *Role) isEager(r *request.Call, reads *object.ReadSet) bool {
	own := func(l quorum.Level) bool {
		one := l == quorum.One || l == quorum.Any
		return one || l == quorum.LocalOne && o.Place.Ring.OneDatacenter()
	}
	hasOwn := func() bool { return !o.MayLackOwn() || o.Port.View().Complete }
	sees := reads.Blind || own(r.ReadLevel.Level) && hasOwn()
	weak := r.Write && own(r.WriteLevel.Level)
	return weak && sees && !Needs(o.Env, r, reads)
}

// counted returns the level by which the replicas of an operation are counted. It has no fallbacks, and is at least a majority.
func (o *Role) counted(c quorum.Choice) quorum.Choice {
	if c.Level.Local() || exceedsMajority(o.Env, c.Level) {
		return quorum.Choice{Level: c.Level}
	}
	return quorum.Choice{Level: quorum.Quorum}
}

// gatherLevel returns the level of a gather. It must meet the majority that has merged an entry.
func (o *Role) gatherLevel(r *request.Call) quorum.Choice {
	if r.ReadLevel.Level.Local() {
		return quorum.Choice{Level: quorum.Quorum}
	}
	return o.counted(r.ReadLevel)
}

// gathers reports whether an operation that reads needs the rows of other replicas.
func (o *Role) gathers(r *request.Call) bool {
	return !o.view.Agreed || o.gatherLevel(r).Level != quorum.Quorum
}

// awaitsMerges reports whether the commit is not enough for the answer. A read that asks no majority sees only merged rows.
func (o *Role) awaitsMerges(r *request.Call) bool {
	return o.weakOverlaps() || exceedsMajority(o.Env, levelOf(r).Level) || r.Op.Needs().Barrier
}
