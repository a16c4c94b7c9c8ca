package keyspace

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// databasesWait is short, because clients ask for INFO when they connect, and each key has further replicas.
const databasesWait = 500 * time.Millisecond

// DatabasesAnywhere is Databases, but a database without keys at this node gets the counts of the node that has most of its keys.
func (k *Keyspace) DatabasesAnywhere() [object.DBCount]Database {
	own := k.Databases()
	all := own
	k.askDatabases(k.otherReplicas(), func(theirs [object.DBCount]Database) {
		for db := range all {
			if own[db].Keys <= 0 && theirs[db].Keys > all[db].Keys {
				all[db] = theirs[db]
			}
		}
	})
	return all
}

// askDatabases calls take with the Databases of each node that answers in time, one at a time.
func (k *Keyspace) askDatabases(nodes []object.NodeID, take func([object.DBCount]Database)) {
	k.o.Asks.AskEach(nodes, ask.Databases, nil, databasesWait, func(answer []byte, err error) {
		var theirs [object.DBCount]Database
		in := codec.NewReader(answer, ask.ErrMalformed)
		for db := 0; db < len(theirs) && in.Len() > 0; db++ {
			theirs[db] = Database{Keys: int64(in.Uint64()), Expires: int64(in.Uint64())}
		}
		if err == nil && in.Err() == nil {
			take(theirs)
		}
	})
}

// otherReplicas returns the live replicas of the partitions that this node lacks.
func (k *Keyspace) otherReplicas() []object.NodeID {
	r, known := k.o.Ring(), k.complement.Load()
	if known == nil || known.ring != r {
		known = complementOf(r, ring.NodeID(k.o.ID))
		k.complement.Store(known)
	}
	return slices.DeleteFunc(slices.Clone(known.nodes), func(id object.NodeID) bool { return !k.o.Peer(id).Alive })
}

// complement has the replicas of the partitions that a node lacks in one ring.
type complement struct {
	ring  *ring.Ring
	nodes []object.NodeID
}

// complementOf takes the replicas in the node's datacenter if a partition has any.
func complementOf(r *ring.Ring, self ring.NodeID) *complement {
	wanted := make(map[ring.NodeID]bool)
	for p := range ring.Partition(r.Partitions()) {
		list := r.PreferenceList(p)
		if slices.Contains(list, self) {
			continue
		}
		near := func(id ring.NodeID) bool { return r.DC(id) == r.DC(self) }
		anyNear := slices.ContainsFunc(list, near)
		for _, id := range list {
			wanted[id] = wanted[id] || !anyNear || near(id)
		}
	}
	c := &complement{ring: r}
	for _, m := range r.Members() {
		if wanted[m.ID] {
			c.nodes = append(c.nodes, object.NodeID(m.ID))
		}
	}
	return c
}

func (k *Keyspace) answerDatabases(from object.NodeID, h wire.Header, _ []byte) {
	var answer []byte
	all := k.Databases()
	for _, db := range all[:k.o.Counts.Databases()] {
		answer = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(answer, uint64(db.Keys)), uint64(db.Expires))
	}
	k.o.Asks.Reply(from, h, wire.StatusOK, answer)
}
