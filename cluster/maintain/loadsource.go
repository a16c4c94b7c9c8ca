package maintain

import (
	"maps"
	"sync"

	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/maintain/bulkload"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// maxSending is how many pages a node reads at once. Further questions are refused, so that loads leave handlers for other questions.
const maxSending = 2 * moveAtOnce

// loadSources answers the nodes that load partitions from this node.
type loadSources struct {
	o *MoverOptions

	mu      sync.Mutex
	sending int
	held    map[loadID]*bulkload.Source // those that keep a snapshot between two questions
}

type loadID struct {
	node      object.NodeID
	partition ring.Partition
	epoch     ring.Epoch
}

// answer answers ask.Load.
func (ls *loadSources) answer(from object.NodeID, body []byte) ([]byte, error) {
	q, err := bulkload.DecodeQuestion(body)
	if err != nil || int(q.Partition) >= ls.o.Node.Ring().Partitions() {
		return nil, ask.ErrMalformed
	}
	id := loadID{from, q.Partition, q.Epoch}
	source := ls.take(id)
	if source == nil {
		return nil, ask.ErrOverloaded
	}
	defer ls.giveBack(id, source)
	page, err := source.Answer(origin{ls.o, int(q.Partition), ls.o.Load.Store.Background()}, &q)
	if err != nil {
		return nil, err
	}
	return page, ls.o.Load.AwaitDurable(int(q.Partition))
}

// take returns the source of a load; nil if the node is too busy. The rest of a key is never refused, since no other node can send it.
func (ls *loadSources) take(id loadID) *bulkload.Source {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	source := ls.held[id]
	if source == nil && ls.sending >= maxSending {
		return nil
	}
	ls.sending++
	delete(ls.held, id)
	if source == nil {
		return new(bulkload.Source)
	}
	return source
}

func (ls *loadSources) giveBack(id loadID, source *bulkload.Source) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.sending--
	if source.Holds() && ls.held[id] == nil && ls.wanted(id) {
		ls.held[id] = source
	} else {
		source.Close()
	}
}

func (ls *loadSources) wanted(id loadID) bool {
	return id.epoch >= ls.o.Node.Ring().Epoch() && ls.o.Node.Reachable(id.node)
}

// prune closes the snapshots for which no question will come. They would keep the disk space of replaced rows.
func (ls *loadSources) prune() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	maps.DeleteFunc(ls.held, func(id loadID, source *bulkload.Source) bool {
		if !ls.wanted(id) {
			source.Close()
		}
		return !source.Holds()
	})
}

// origin implements bulkload.Origin.
type origin struct {
	o         *MoverOptions
	partition int
	yield     func()
}

func (g origin) Yield() { g.yield() }

func (g origin) Offer(epoch ring.Epoch, rows, bytes int) (offer transfer.LoadOffer, err error) {
	err = errNotServed
	g.o.Node.Lock(g.partition, func(p Partition) { offer, err = p.Core().Load.Offer(epoch, rows, bytes) })
	return offer, err
}

func (g origin) Snapshot(slot object.Slot) (s object.Snapshot) {
	g.o.Node.Lock(g.partition, func(Partition) { s = g.o.Load.Store.SnapshotSlot(slot) })
	return s
}
