package cluster

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/ticker"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// frameLog writes down the ids in each frame, and refuses the frame.
type frameLog struct {
	nobody
	text string
}

func (l *frameLog) Send(_ object.NodeID, m wire.Message) bool {
	parts := []wire.Message{m}
	if e, ok := m.(*wire.Envelope); ok {
		parts = e.Parts
	}
	for _, part := range parts {
		l.text += fmt.Sprint(part.Head().ID)
	}
	l.text += ";"
	return false
}

func TestBundles(t *testing.T) {
	v, links := view.New(view.Options{}), new(frameLog)
	o := bundleOutbox{view: v, links: links, ticker: ticker.New(v, 1, nil)}
	var p, q bundling
	var a, b Bundle
	send := func(from *bundling, in *Bundle, id uint64, want, why string) {
		t.Helper()
		from.step, links.text = in, ""
		o.send(from, dynamo.Envelope{To: 2, Message: &wire.Read{Header: wire.Header{ID: id}}})
		if links.text != want {
			t.Errorf("%s: sent %q, want %q", why, links.text, want)
		}
	}
	send(&p, &a, 2, "", "a bundle holds its messages")
	send(&q, nil, 3, "3;", "another partition does not wait")
	send(&q, &a, 4, "", "partitions share a bundle")
	send(&p, &b, 5, "24;", "another bundle must not overtake")
	send(&p, nil, 6, "5;6;", "a single message must not overtake")
	send(&p, &a, 7, "", "a bundle can be used again")
	o.tick(1)
	o.tick(1 + maxBundleWait)
	if links.text != "7;" || len(o.open) > 0 {
		t.Errorf("the ticker has sent %q, and %d bundles are open", links.text, len(o.open))
	}
	if sent := o.send(&p, dynamo.Envelope{To: 2, Message: new(wire.Forward)}); sent {
		t.Error("the core is not told that the link has refused a Forward")
	}
}
