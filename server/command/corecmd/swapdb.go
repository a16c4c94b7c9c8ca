package corecmd

import (
	"bytes"
	"math"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const (
	errSwapCluster resp.Error = "ERR SWAPDB is not allowed in cluster mode"
	errSwapFeed    resp.Error = "ERR SWAPDB is not allowed while the change feed is on, because it causes no events; use MOVE for each key"
	errSwapFirst   resp.Error = "ERR invalid first DB index"
	errSwapSecond  resp.Error = "ERR invalid second DB index"
	errSwapSize    resp.Error = "ERR SWAPDB rewrites both databases in one step, so together they may have at most 50000 keys, " +
		"250000 elements and 64 MB; use MOVE for each key"

	whyNoSwap = "a cluster cannot exchange two databases in one step; FLUSHDB empties a database, COPY with the DB option copies a key"
)

// The limits of SWAPDB, which has all rows in memory while all partitions are locked.
const (
	maxSwapKeys     = 50_000
	maxSwapElements = 250_000
	maxSwapBytes    = 64 << 20
)

// parseSwapDB parses SWAPDB: https://redis.io/commands/swapdb. The number of its database is a part of every row's key. So the command
// copies the keys, as one operation of a standalone node. As in Redis, it causes no keyspace notifications.
func (l settings) parseSwapDB(args [][]byte, db uint8) (command.Op, resp.Value) {
	if l.OneDatabase {
		return nil, errSwapCluster.Value()
	}
	var dbs [2]int64
	for i, bad := range [...]resp.Error{errSwapFirst, errSwapSecond} {
		var ok bool
		if dbs[i], ok = resp.ParseInt(args[1+i]); !ok || dbs[i] < math.MinInt32 || dbs[i] > math.MaxInt32 {
			return nil, bad.Value()
		}
	}
	switch {
	case min(dbs[0], dbs[1]) < 0 || max(dbs[0], dbs[1]) >= int64(max(l.Databases, object.DefaultDBs)):
		return nil, resp.ErrDBIndex.Value()
	case dbs[0] == dbs[1]:
		return nil, resp.OK()
	case !l.FeedDatabase().Empty():
		return nil, errSwapFeed.Value()
	}
	p := command.NewProgram(nil, func(s *command.Steps) resp.Value { return swapDatabases(s, uint8(dbs[0]), uint8(dbs[1])) })
	p.SetLayout(l.Layout)
	p.PassAs("swapdb", string(args[1]), args[2:], db)
	return p, resp.Value{}
}

func swapDatabases(s *command.Steps, a, b uint8) resp.Value {
	all := s.Keyspace()
	if all == nil {
		return resp.NotSupported("swapdb", whyNoSwap).Value()
	}
	var keys command.Union // each name in a, then in b
	listed := 0
	for _, db := range [...]uint8{a, b} {
		for cursor, more := uint64(0), true; more; more = cursor != 0 {
			var err error
			cursor, err = all.Scan(db, cursor, command.ScanChunk, func(name []byte, _ object.Type) int {
				listed, name = listed+1, bytes.Clone(name)
				keys.Add(object.KeyRef{DB: a, Name: name})
				keys.Add(object.KeyRef{DB: b, Name: name})
				return len(name)
			})
			switch {
			case err != nil:
				return resp.Errf("ERR SWAPDB cannot list the keys: %v", err)
			case listed > maxSwapKeys:
				return errSwapSize.Value()
			}
		}
	}
	if !smallEnoughToSwap(s, keys.Keys) {
		return errSwapSize.Value()
	}
	whole := make([]object.ElementRef, len(keys.Keys))
	for i := range whole {
		whole[i].Key = i
	}
	return s.Call(&inline{reads: object.ReadSet{Keys: keys.Keys, Elements: whole}, eval: swapPairs})
}

// smallEnoughToSwap adds up the sizes in the key rows. It reads one after the other, to stop before it has loaded too much.
func smallEnoughToSwap(s *command.Steps, keys []object.KeyRef) bool {
	var elements, size int
	step := &inline{eval: func(_ *object.Input, v *object.View, _ *object.Mutation) resp.Value {
		if k := &v.Keys[0]; k.Exists() {
			elements, size = elements+k.Alive(), size+command.WholeSize(k)
		}
		return resp.OK()
	}}
	for i := range keys {
		step.reads.Keys = keys[i : i+1]
		if s.Call(step); elements > maxSwapElements || size > maxSwapBytes {
			return false
		}
	}
	return true
}

// swapPairs exchanges keys 0 and 1 of the view, 2 and 3, and so on.
func swapPairs(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	for to := range v.Keys {
		switch from := &v.Keys[to^1]; {
		case from.Exists():
			replaceValue(in, m, to, &v.Keys[to], from)
		case v.Keys[to].Exists():
			m.Delete(to)
		}
	}
	return resp.OK()
}

// replaceValue makes key to, whose state is old, what from shows. Siblings go along, even to a key without their rule.
func replaceValue(in *object.Input, m *object.Mutation, to int, old, from *object.KeyState) {
	if old.KeepsSiblings && from.Type() == object.TypeString || from.Conflicting() != nil {
		copySiblings(m, to, from)
	} else {
		copyValue(in, m, to, from)
	}
}
