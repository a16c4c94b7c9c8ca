package cluster

import (
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/envelope"
	"github.com/rondokv/rondo/cluster/internal/ticker"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/wire"
)

// Bundle collects the messages of calls that start together, so that each node gets them as one message. Their batches share one wait
// for the disk, and the replies and later steps are bundled too. Set Call.Bundle before Start. The zero value is ready, for one node.
type Bundle struct {
	mu     sync.Mutex
	packer envelope.Packer
	outbox *bundleOutbox // nil while the bundle is empty
}

// Send sends the messages that the bundle holds. Node.Finish does that too. The bundle may be nil, and can be used again.
func (b *Bundle) Send() {
	if b != nil {
		b.send()
	}
}

func (b *Bundle) send() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if o := b.outbox; o != nil {
		b.packer.Flush(o.links)
		b.outbox = nil
		o.unwatch(b)
	}
}

func (b *Bundle) add(o *bundleOutbox, e dynamo.Envelope) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.outbox == nil {
		b.outbox = o
		o.watch(b)
	}
	return b.packer.Add(o.links, e.To, e.Message)
}

// bundleIf returns nil unless a bundle is wanted. It makes the bundle at its first use.
func bundleIf(wanted bool, b **Bundle) *Bundle {
	if !wanted {
		return nil
	}
	if *b == nil {
		*b = new(Bundle)
	}
	return *b
}

// bundling is a partition's part in bundles. The partition's mutex guards it.
type bundling struct {
	step *Bundle // of the step under way; nil: its messages leave at once
	last *Bundle // may still hold messages of the partition
}

// bundleOutbox sends the messages of a node's partitions. A bundle's goroutine can get stuck in a later step, so the ticker sends bundles
// that stay open.
type bundleOutbox struct {
	view   *view.View
	links  Links
	ticker *ticker.Ticker

	mu   sync.Mutex
	open []openBundle
}

type openBundle struct {
	*Bundle
	seenAt dynamo.Time // when the ticker first saw it; 0: not yet
}

// maxBundleWait is about how long a message waits in a bundle at most.
const maxBundleWait = 4 * dynamo.Millisecond

// send is Links.Send for a message of a partition.
//
// Invariant: a partition's messages reach the link in their order, whichever bundles they are in.
func (o *bundleOutbox) send(p *bundling, e dynamo.Envelope) bool {
	b := p.step
	// The core must learn at once that a link refuses a Forward: only then is it certain that the operation has not run.
	if b != nil && e.Message.Kind() == wire.KindForward && (!o.links.Linked(e.To) || o.links.Crowded(e.To)) {
		b = nil
	}
	if p.last != b {
		p.last.Send()
		p.last = b
	}
	return b != nil && b.add(o, e) || o.links.Send(e.To, e.Message)
}

func (o *bundleOutbox) watch(b *Bundle) {
	o.mu.Lock()
	o.open = append(o.open, openBundle{Bundle: b})
	o.mu.Unlock()
	o.ticker.Need(0)
}

func (o *bundleOutbox) unwatch(b *Bundle) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.open = slices.DeleteFunc(o.open, func(open openBundle) bool { return open.Bundle == b })
}

// tick sends the bundles that have waited too long.
func (o *bundleOutbox) tick(now dynamo.Time) {
	var late []*Bundle
	o.mu.Lock()
	for i := range o.open {
		switch b := &o.open[i]; {
		case b.seenAt == 0:
			b.seenAt = now
		case now-b.seenAt >= maxBundleWait:
			late = append(late, b.Bundle)
		}
		o.ticker.Need(now)
	}
	o.mu.Unlock()
	for _, b := range late {
		b.Send()
	}
}
