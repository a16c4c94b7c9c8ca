package cluster

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/internal/ticker"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// corkedLinks records when a node's messages are sent, and when they leave.
type corkedLinks struct {
	outbox

	mu     sync.Mutex
	corked bool
	events []string
}

func (l *corkedLinks) note(event string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, event)
}

func (l *corkedLinks) Send(_ object.NodeID, m wire.Message) bool {
	if k := m.Kind(); k == wire.KindRead || k == wire.KindReadReply || k == wire.KindWriteReply {
		l.note("send")
	}
	return true
}

func (l *corkedLinks) set(corked bool, event string) (changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if changed = l.corked != corked; changed {
		l.corked, l.events = corked, append(l.events, event)
	}
	return changed
}

func (l *corkedLinks) Cork() bool { return l.set(true, "cork") }
func (l *corkedLinks) Flush()     { l.set(false, "flush") }

func (l *corkedLinks) forget() {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = nil
}

func (l *corkedLinks) expect(t *testing.T, want string) {
	t.Helper()
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	if got := strings.Join(l.events, " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	l.events = nil
}

// logStore notes each write of its log among the events of the links.
type logStore struct {
	*heldStore
	links *corkedLinks
}

type notedCommit struct {
	object.Commit
	store *logStore
}

func (s *logStore) Apply(ws []object.Write) (object.Commit, error) {
	c, err := s.heldStore.Apply(ws)
	return notedCommit{c, s}, err
}

func (s *logStore) ApplyFreeing(ws []object.Write) (object.Commit, error) { return s.Apply(ws) }

func (c notedCommit) Done() bool { return false }

func (c notedCommit) Wait() error {
	c.store.links.note("log")
	return c.Commit.Wait()
}

func nodeWithRounds(t *testing.T) (*Node, *corkedLinks) {
	links := new(corkedLinks)
	store := &logStore{heldStore: newHeldStore(), links: links}
	n, _ := amongSilent(t, store, func(o *Options) { o.Links = links })
	links.forget()
	return n, links
}

// readAndWrite delivers a read, whose reply needs no log, and a write, whose reply does.
func readAndWrite(n *Node) {
	stamp, _ := n.clock.Tick(n.clock.Physical(), 1)
	row := object.KeyRow{Tombstone: object.Stamp{HLC: stamp, Node: 2, Inc: 1}}
	m := &wire.Write{Header: n.view.Header(2), Slot: n.partitions.firstSlot(1), Reason: wire.ReasonClient}
	m.Partition, m.Rows = 1, []wire.Row{{Ref: object.KeyRef{Name: []byte("k")}, Bytes: row.AppendRow(nil)}}
	n.Inbox().Receive(2, []wire.Message{peerRead(n, 1, 0, "k"), m}, nil)
}

// crowd lets two clients wait for calls until the end of the test.
func crowd(t *testing.T, n *Node) {
	for range 2 {
		n.rounds.awaitCalls()
		t.Cleanup(n.rounds.endCalls)
	}
}

func TestReaderOfAQuietNodeWritesItsOwnMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, links := nodeWithRounds(t)
		readAndWrite(n)
		links.expect(t, "cork send flush log cork send flush")
		crowd(t, n)
		readAndWrite(n)
		links.expect(t, "send log send")
	})
}

func TestTickEndsTheRoundOfALongStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		links, store := new(corkedLinks), slowKeyStore{newHeldStore(), make(chan struct{})}
		n, _ := amongSilent(t, store, func(o *Options) { o.Links = links })
		defer close(store.release)
		time.Sleep(time.Second + time.Millisecond) // between two ticks
		links.forget()
		go n.Receive(2, []wire.Message{peerRead(n, 1, 1, "k"), peerRead(n, 2, 0, "slow")})
		links.expect(t, "cork send")
		time.Sleep(ticker.MinInterval)
		links.expect(t, "flush")
	})
}

func TestLoneCallWritesItsOwnMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, links := nodeWithRounds(t)
		var calls sync.WaitGroup
		read := func() {
			calls.Go(func() {
				c := townCall("GET", 0, quorum.Quorum)
				n.Start(c)
				n.Finish([]*Call{c})
			})
		}
		read()
		links.expect(t, "cork send flush")
		read()
		links.expect(t, "cork send flush")
		read()
		links.expect(t, "send")

		calls.Wait()
		time.Sleep(time.Second + time.Millisecond) // between two ticks
		links.forget()
		read()
		links.expect(t, "cork send flush")
		calls.Wait()
	})
}
