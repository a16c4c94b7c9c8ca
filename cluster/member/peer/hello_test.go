package peer

import (
	"encoding/hex"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// detectorGuard is a Guard over a detector whose records are saved at once.
type detectorGuard struct {
	mu sync.Mutex
	d  *rollback.Detector
}

func guardAt(own, required object.HLC) *detectorGuard {
	stored := rollback.Record{Node: 1, Own: rollback.Checkpoint{Epoch: 1, Time: own}, Required: rollback.Checkpoint{Epoch: 1, Time: required}}
	return &detectorGuard{d: rollback.New(rollback.Options{Node: 1, Stored: stored})}
}

func (g *detectorGuard) Status(object.NodeID) rollback.Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.d.Status()
}

func (g *detectorGuard) Admit(_ object.NodeID, s rollback.Status) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.d.Hear(s)
	return g.d.Admits(s)
}

func (g *detectorGuard) rolledBack() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.d.RolledBack()
}

// guardedPair starts nodes 1 and 2 in memory. Each node that is named in dials has the other one as its peer.
func guardedPair(t *testing.T, guards [2]Guard, dials ...object.NodeID) (nodes [2]*node) {
	t.Helper()
	net := newNetwork()
	for i := range nodes {
		id := object.NodeID(i + 1)
		nodes[i] = newNode(t, Options{Self: id, Cluster: ours, Listener: net.listen(id), Dial: net.dialer(id), Guard: guards[i]})
	}
	for _, id := range dials {
		nodes[id-1].links.SetPeers([]Peer{{ID: 3 - id, Addr: address(3 - id)}})
	}
	return nodes
}

func idle(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestOldCopyGetsNoLink(t *testing.T) {
	for name, dials := range map[string][]object.NodeID{"both dial": {1, 2}, "only the old copy dials": {2}, "the old copy knows no peer": {1}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				current, old := guardAt(200, 200), guardAt(100, 100)
				nodes := guardedPair(t, [2]Guard{current, old}, dials...)
				idle(5 * time.Second)
				if nodes[1].links.Send(1, request(1, 0, 10)) || nodes[0].take() != "[]" || nodes[1].take() != "[]" {
					t.Error("the old copy has a connection")
				}
				if !old.rolledBack() || current.rolledBack() {
					t.Errorf("rolled back: the old copy %t, the current node %t", old.rolledBack(), current.rolledBack())
				}
			})
		})
	}
}

// strangerGuard is the Guard of a node whose ring lacks its peer.
type strangerGuard struct{ Guard }

func (strangerGuard) Status(object.NodeID) rollback.Status { return rollback.Status{} }

// A member that has joined since the copy was made gets no status, and welcomes the old copy. So the old copy itself must hang up.
func TestOldCopyHangsUpOnANewMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := guardAt(100, 100)
		nodes := guardedPair(t, [2]Guard{guardAt(200, 200), strangerGuard{old}})
		nodes[0].links.SetPeers([]Peer{{ID: 2, Addr: address(3)}}) // nobody listens there, so only the welcome can notify the old copy
		nodes[1].links.SetPeers([]Peer{{ID: 1, Addr: address(1)}})
		idle(5 * time.Second)
		if sent := nodes[1].links.Send(1, request(1, 0, 10)); sent || !old.rolledBack() {
			t.Errorf("the old copy can send: %t, is found rolled back: %t", sent, old.rolledBack())
		}
	})
}

func TestPingsSpreadTheRequiredCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := guardAt(300, 100), guardAt(300, 100)
		nodes := guardedPair(t, [2]Guard{a, b}, 1, 2)
		nodes[0].await(t, "up", nodes[0].has("up 2"))
		purged := rollback.Checkpoint{Epoch: 1, Time: 300}
		a.Admit(3, rollback.Status{Own: purged, Latest: purged})
		idle(5 * time.Second)
		if got := b.Status(1).Latest; got != purged {
			t.Errorf("the peer knows %v", got)
		}
	})
}

// A version without checkpoints sends no status. It is refused for its version, and not as an old copy.
func TestHelloWithoutStatus(t *testing.T) {
	l := listen(t)
	n := newNode(t, Options{Self: 1, Cluster: ours, Listener: l, Guard: guardAt(200, 200)})
	n.links.SetPeers([]Peer{{ID: 2, Addr: "127.0.0.1:1"}})
	say := func(change func(*hello)) (welcome, error) {
		conn, err := dialTCP(t.Context(), l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return greet(t, conn, change)
	}
	w, err := say(func(h *hello) { h.levels = levels{} })
	if refused := (*RefusedError)(nil); !errors.As(err, &refused) || refused.Reason != RefusedVersion || w.status != (rollback.Status{}) {
		t.Errorf("without a status: %+v, %v", w, err)
	}
	old := guardAt(100, 100).Status(1)
	w, err = say(func(h *hello) { h.status = old })
	if refused := (*RefusedError)(nil); !errors.As(err, &refused) || refused.Reason != RefusedRollback || w.status.Latest.Time != 200 {
		t.Errorf("with an old status: %+v, %v", w, err)
	}
}

// The hellos of releases before commit 010f5807 are refused with a reason that those releases can read.
func TestHelloOfTooOldRelease(t *testing.T) {
	_, dial := victim(t, Limits{})
	full := appendHello(nil, &hello{lowest: 1, highest: 1, cluster: ours, from: 2, to: 1, inc: 5})
	_, body, err := wire.Control(full)
	if err != nil {
		t.Fatal(err)
	}
	for _, able := range [][]byte{{}, {1}, {0xff}, {0xff, 1}, {0xfe, 3}, {0xff, 3}, {0xff, 0x7f}} {
		conn := dial()
		write(t, conn, wire.AppendControl(nil, kindHello, append(body[:helloLen:helloLen], able...)))
		kind, answer, err := readGreeting(conn)
		if err != nil || kind != kindRefusal || Refusal(answer[0]) != RefusedVersion {
			t.Errorf("abilities %s: %s %x, %v", hex.EncodeToString(able), kind, answer, err)
		}
	}
}

// ownLevels are those of this build before it has met all members.
var ownLevels = levels{level: wire.OwnFeatureLevel}

// Both sides use the lower of their levels. A later hello may be longer.
func TestLaterFeatureLevel(t *testing.T) {
	n, dial := victim(t, Limits{})
	if _, known := n.links.Release(2); known {
		t.Fatal("the level is known before a handshake")
	}
	_, body, err := wire.Control(appendHello(nil, &hello{lowest: 1, highest: 1, cluster: ours, from: 2, to: 1, inc: 5}))
	if err != nil {
		t.Fatal(err)
	}
	conn := dial()
	write(t, conn, wire.AppendControl(nil, kindHello, append(body[:helloLen+2+rollback.StatusLen], 1, 0, 7, 7)))
	kind, answer, err := readGreeting(conn)
	if err != nil {
		t.Fatal(err)
	}
	if w, err := decodeWelcome(kind, answer); err != nil || w.levels != ownLevels {
		t.Fatalf("the welcome has the levels %v: %v", w.levels, err)
	}
	wantLevel(t, n, wire.OwnFeatureLevel)
}

func wantLevel(t *testing.T, n *node, want wire.FeatureLevel) {
	t.Helper()
	release, known := n.links.Release(2)
	for ; !known; release, known = n.links.Release(2) {
		<-time.After(time.Millisecond) // until the link has taken the connection
	}
	if release.Level != want {
		t.Errorf("the link has level %d, want %d", release.Level, want)
	}
}

// recordedGreeting returns a frame that an earlier release has sent as node 2 to node 1.
func recordedGreeting(t *testing.T, name string) []byte {
	text, err := os.ReadFile(filepath.Join("testdata", "greetings.txt"))
	_, rest, found := strings.Cut(string(text), "\n"+name+" ")
	line, _, _ := strings.Cut(rest, "\n")
	frame, bad := hex.DecodeString(line)
	if err != nil || !found || bad != nil {
		t.Fatalf("no greeting %q: %v, %v", name, err, bad)
	}
	return frame
}

// Both sides of a connection refuse the same peers, and log what to do.
func TestGreetingsOfEarlierReleases(t *testing.T) {
	for _, release := range []string{"0.3", "0.4-finished", "0.7-finished", "0.8-finished", "0.9-finished", "0.9-held"} {
		start := func(t *testing.T, own net.Listener, peer string) (*node, logLines) {
			lines := make(logLines, 100)
			n := newNode(t, Options{Self: 1, Listener: own, Cluster: ours, Logger: slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelWarn}))})
			n.links.SetPeers([]Peer{{ID: 2, Addr: peer}})
			return n, lines
		}
		check := func(t *testing.T, n *node, lines logLines) {
			select {
			case line := <-lines:
				if _, known := n.links.Release(2); known || !strings.Contains(line, ErrOldRelease.Error()) {
					t.Errorf("the peer has a link: %t; the log has %s", known, line)
				}
			case <-time.After(hangLimit):
				t.Fatal("no refusal was logged")
			}
		}
		t.Run(release+" dials", func(t *testing.T) {
			own := listen(t)
			n, lines := start(t, own, listen(t).Addr().String())
			conn, err := dialTCP(t.Context(), own.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = conn.Close() })
			write(t, conn, recordedGreeting(t, release+" hello"))
			kind, answer, err := readGreeting(conn)
			if err != nil || kind != kindRefusal || Refusal(answer[0]) != RefusedVersion {
				t.Fatalf("%s %x, %v", kind, answer, err)
			}
			check(t, n, lines)
		})
		t.Run(release+" answers", func(t *testing.T) {
			far := listen(t)
			n, lines := start(t, listen(t), far.Addr().String())
			conn, err := far.Accept()
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = conn.Close() })
			_, body, err := readGreeting(conn)
			// A required level would make a peer of 0.9 finish its own upgrade, although its operator holds that upgrade.
			if h, bad := decodeHello(body); err != nil || bad != nil || h.levels != ownLevels {
				t.Fatalf("the hello is %+v: %v, %v", h, err, bad)
			}
			write(t, conn, recordedGreeting(t, release+" welcome"))
			check(t, n, lines)
		})
	}
}

// logLines passes on the lines of a log, and drops those that nobody takes.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	select {
	case l <- string(line):
	default:
	}
	return len(line), nil
}

// A peer whose welcome has too low a level gets no link until it is upgraded.
func TestWelcomeOfTooOldRelease(t *testing.T) {
	far := listen(t)
	n := newNode(t, Options{Self: 1, Listener: listen(t)})
	n.links.SetPeers([]Peer{{ID: 2, Addr: far.Addr().String()}})
	for _, level := range []wire.FeatureLevel{0, 7, wire.OldestFeatureLevel - 1, wire.OwnFeatureLevel} {
		conn, err := far.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		kind, body, err := readGreeting(conn)
		if err != nil || kind != kindHello || len(body) != helloLen+2+rollback.StatusLen+2 {
			t.Fatalf("%s of %d bytes: %v", kind, len(body), err)
		}
		if level == wire.OwnFeatureLevel && (n.links.Mismatch(2) != OldRelease || n.links.Send(2, &wire.Notice{What: 1})) {
			t.Errorf("after three refusals, the mismatch is %d, or a message was sent", n.links.Mismatch(2))
		}
		write(t, conn, appendWelcome(nil, &welcome{version: 1, node: 2, inc: 1, levels: levels{level: level}}))
	}
	wantLevel(t, n, wire.OwnFeatureLevel)
	for n.links.Mismatch(2) != NoMismatch {
		<-time.After(time.Millisecond) // until the result of the attempt is noted
	}
}

// The required level follows the list of members, which a greeting without that level leaves out if it is empty.
func TestRequiredLevelInGreetings(t *testing.T) {
	for _, members := range []rollback.Requirements{"", rollback.ParseRequirements(append([]byte{0, 1}, make([]byte, 100)...))} {
		for _, sent := range []levels{
			ownLevels, {level: wire.OwnFeatureLevel, required: wire.OwnFeatureLevel - 1}, {level: wire.OwnFeatureLevel, holds: true},
		} {
			status, got, err := parseEnd(appendEnd(nil, rollback.Status{Members: members}, sent, claim{}), new(claim))
			if err != nil || got != sent || status.Members != members {
				t.Errorf("%v with the members %q arrives as %v with %q: %v", sent, members, got, status.Members, err)
			}
		}
	}
}

// A peer learns of a hold in the handshake, and of the finish over the same connection.
func TestHoldAndFinishReachThePeer(t *testing.T) {
	a, b := pair(t, func(o *Options) { o.HoldsUpgrade = func() bool { return o.Self == 1 } })
	first, _ := b.links.Release(1)
	if second, _ := a.links.Release(2); !first.Holds || second.Holds {
		t.Errorf("node 1 has %+v, and node 2 has %+v", first, second)
	}
	b.take()
	a.links.RequireLevel(wire.OwnFeatureLevel)
	for began := time.Now(); b.links.RequiredBy(1) != wire.OwnFeatureLevel; <-time.After(time.Millisecond) {
		if time.Since(began) > hangLimit {
			t.Fatal("the peer has not learned the level")
		}
	}
	if events := b.take(); events != "[]" {
		t.Errorf("the link has changed: %s", events)
	}
}
