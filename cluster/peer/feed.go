package peer

import "github.com/rondokv/rondo/cluster/wire"

// source yields the messages of one connection: the short messages, or the long messages.
type source interface {
	// next waits for messages, which are valid until the next call. It may return none. It returns false at the end.
	next() ([]wire.Message, bool)
}

// feed hands the messages of a source to the handler, and returns at the end of the source. When the handler detaches a call, a new
// goroutine continues. So only one goroutine at a time uses the source.
func (k *link) feed(s source) {
	ended := make(chan struct{})
	k.feedUntilDetached(s, ended)
	<-ended
}

func (k *link) feedUntilDetached(s source, ended chan<- struct{}) {
	detached := false
	detach := func() {
		detached = true
		k.links.owned.Go(func() { k.feedUntilDetached(s, ended) })
	}
	for !detached {
		ms, ok := s.next()
		if !ok {
			close(ended)
			return
		}
		if len(ms) > 0 {
			k.received.Add(uint64(len(ms)))
			k.links.handler.Receive(k.id, ms, detach)
		}
	}
}
