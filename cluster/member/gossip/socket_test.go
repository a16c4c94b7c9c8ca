package gossip

import (
	"context"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/testenv"
)

// These tests use real sockets and check what the network in memory cannot show. They run in parallel, since memberlist uses real
// time here.

func TestSockets(t *testing.T) {
	t.Parallel()
	key := slices.Repeat([]byte{7}, keyBytes)
	keyed := func(id int, seeds ...string) Options {
		o := options(id, seeds...)
		o.Keys = [][]byte{key}
		return o
	}
	a := run(t, nil, keyed(1))
	b := run(t, nil, keyed(2, strings.Replace(a.Address(), "127.0.0.1", "localhost", 1)))
	ports, err := proc.ReservePorts() // the third node restarts
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ports.Release)
	third := keyed(3, a.Address(), b.Address())
	third.Bind = ports.Addr(proc.GossipDistance)
	c := run(t, nil, third)
	for _, x := range []*node{a, b, c} {
		x.await("all", all(3))
	}
	other := options(4, a.Address())
	other.ClusterID = "another"
	other.Keys = [][]byte{key}
	d := run(t, nil, other)
	wrong := options(5, a.Address())
	wrong.Keys = [][]byte{make([]byte, keyBytes)}
	e := run(t, nil, wrong)
	copied := keyed(3, a.Address())
	copied.Incarnation += 1000
	f := run(t, nil, copied)
	f.awaitFailure([]*node{a, b, c})

	if err := b.Leave(context.Background()); err != nil {
		t.Error(err)
	}
	_ = b.Close()
	a.await("2 left", is(2, Left))
	_ = c.Close()
	t.Logf("killed: known after %v", a.await("3 dead", is(3, Dead)))
	back := keyed(3, a.Address())
	back.Bind, back.Incarnation = c.Address(), back.Incarnation+1000
	run(t, nil, back)
	t.Logf("restarted: known after %v", a.await("3 back", is(3, Alive)))
	// A slow moment of the machine misses a probe, and so adds a failure. The short form checks this history in virtual time.
	testenv.FullOnly(t, "no false failure", func() {
		if got := kinds(a.history(3)); !slices.Equal(got, []ChangeKind{Up, Down, Up}) {
			t.Errorf("told %v", got)
		}
	})
	if d.View().Len() != 1 || e.View().Len() != 1 || a.View().Len() != 3 {
		t.Errorf("clusters mixed\n%s\n%s\n%s", a.picture(), d.picture(), e.picture())
	}
}

// unservedStreams hides the incoming streams from memberlist, so that no timeout closes them.
type unservedStreams struct{ *transport }

func (unservedStreams) StreamCh() <-chan net.Conn { return nil }

func TestStreamsAreBounded(t *testing.T) {
	t.Parallel()
	var accepted <-chan net.Conn
	x, err := start(options(1), func(bind netip.AddrPort, l *log.Logger) (memberlist.NodeAwareTransport, uint16, error) {
		tr, err := newTransport(Sockets{}, bind, l)
		if err != nil {
			return nil, 0, err
		}
		accepted = tr.StreamCh()
		return unservedStreams{tr}, tr.port(), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = x.Close() }()
	var conns []net.Conn
	defer func() {
		for _, c := range conns {
			_ = c.Close()
		}
	}()
	for range maxStreams + 10 {
		c, err := net.Dial("tcp", x.Address())
		if err != nil {
			t.Fatal(err)
		}
		conns = append(conns, c)
		if len(conns) <= maxStreams {
			<-accepted
		}
	}
	wantClosed(t, "a stream over the limit", conns[maxStreams:])
	_ = x.Close()
	wantClosed(t, "a stream of a closed node", conns[:maxStreams])
}

func wantClosed(t *testing.T, what string, conns []net.Conn) {
	t.Helper()
	for _, c := range conns {
		_ = c.SetReadDeadline(time.Now().Add(patience))
		if _, err := c.Read(make([]byte, 1)); err == nil || isTimeout(err) {
			t.Fatalf("%s stays open: %v", what, err)
		}
	}
}

func isTimeout(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}

// This test is not parallel, so no other test of this package runs meanwhile.
func TestCloseLeavesNoGoroutine(t *testing.T) {
	nodes := cluster(t, nil, 3)
	for _, x := range nodes {
		if err := errors.Join(x.Close(), x.Close()); err != nil {
			t.Error(err)
		}
	}
	// Memberlist does not wait for its goroutines, which may still be inside our delegate. The loop below checks them.
	ofMemberlist := func(stack string) bool { return strings.Contains(stack, "created by github.com/hashicorp/memberlist") }
	if left := slices.DeleteFunc(goroutines("cluster/member/gossip."), ofMemberlist); len(left) > 0 {
		t.Errorf("Close left %d of ours:\n%s", len(left), strings.Join(left, "\n\n"))
	}
	deadline := time.Now().Add(patience) // inBubble checks how long they may take
	for left := goroutines("memberlist"); len(left) > 0; left = goroutines("memberlist") {
		if time.Now().After(deadline) {
			t.Fatalf("%d of memberlist's are left:\n%s", len(left), strings.Join(left, "\n\n"))
		}
		runtime.Gosched()
	}
}

// goroutines returns the stacks of all goroutines that run code of a package, except the caller's.
func goroutines(of string) []string {
	buf := make([]byte, 1<<20)
	buf = buf[:runtime.Stack(buf, true)]
	var found []string
	for i, s := range strings.Split(string(buf), "\n\n") {
		if i > 0 && strings.Contains(s, of) && !strings.Contains(s, "testing.tRunner(") {
			found = append(found, s)
		}
	}
	return found
}

func TestStartRefuses(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	for name, c := range map[string]struct {
		change func(*Options)
		want   string
	}{
		"no id":             {func(o *Options) { o.ID = 0 }, "no node id"},
		"no incarnation":    {func(o *Options) { o.Incarnation = 0 }, "no incarnation"},
		"no cluster":        {func(o *Options) { o.ClusterID = "" }, "cluster id"},
		"long cluster":      {func(o *Options) { o.ClusterID = strings.Repeat("x", 256) }, "cluster id of 256 bytes"},
		"no logger":         {func(o *Options) { o.Logger = nil }, "logger"},
		"short key":         {func(o *Options) { o.Keys = [][]byte{make([]byte, 16)} }, "key 1 has 16 bytes"},
		"three keys":        {func(o *Options) { o.Keys = make([][]byte, 3) }, "3 keys"},
		"seed without port": {func(o *Options) { o.Seeds = []string{"host"} }, `seed "host"`},
		"port taken":        {func(o *Options) { o.Bind = taken.Addr().String() }, taken.Addr().String()},
		"wildcard":          {func(o *Options) { o.Bind = "0.0.0.0:0" }, "advertise"},
		"wildcard, empty":   {func(o *Options) { o.Bind = ":0" }, "advertise"},
		"advertised void":   {func(o *Options) { o.Bind, o.Advertise = ":0", "0.0.0.0:1" }, "no address to dial"},
		"bad meta":          {func(o *Options) { o.Meta.Client = "10.0.0.1" }, "client address"},
	} {
		o := options(1)
		c.change(&o)
		g, err := Start(o)
		if err == nil {
			_ = g.Close()
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want something with %q", name, err, c.want)
		}
	}
	o := options(1)
	o.Bind, o.Advertise, o.Meta.Weight = "0.0.0.0:0", "127.0.0.1:0", 0
	o.OnChange = nil
	o.Logger = slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelDebug}))
	g, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	if m, _ := g.View().Get(1); !strings.HasPrefix(g.Address(), "127.0.0.1:") || strings.HasSuffix(g.Address(), ":0") || m.Weight != 1 || m.State != Alive {
		t.Errorf("%+v at %s", m, g.Address())
	}
	_ = g.Close()
}
