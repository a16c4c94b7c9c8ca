package peer

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

var rewrite = flag.Bool("rewrite", false, "write the golden file anew")

var sampleHello = hello{
	lowest: 1, highest: 1, cluster: ClusterID{0xc0, 15: 0xcf}, from: 0xa1a2a3a4a5a6a7a8, to: 0xb1b2b3b4b5b6b7b8, inc: 0x0102030405060708,
	levels: levels{level: 8, required: 8}, claim: claim{proof: 0x3132333435363738, generation: 9},
}

// TestGolden: these bytes are permanent.
func TestGolden(t *testing.T) {
	var got bytes.Buffer
	for _, frame := range [][]byte{
		appendHello(nil, &sampleHello), appendWelcome(nil, &welcome{version: 1, node: sampleHello.to, inc: 0x1112131415161718, levels: levels{level: 8}}),
		appendRefusal(nil, RefusedLeft, rollback.Status{}), appendBeat(nil, kindPing, 0x2122232425262728), appendBeat(nil, kindPong, 0x2122232425262728),
		(&cutter{rest: []byte("the frame of a message")}).append(nil),
	} {
		got.WriteString(hex.EncodeToString(frame) + "\n")
	}
	path := filepath.Join("testdata", "frames.hex")
	if *rewrite {
		if err := os.MkdirAll("testdata", 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, got.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got.Bytes(), want) {
		t.Errorf("frames are now\n%swere\n%s", got.Bytes(), want)
	}
}

var ours = ClusterID{15: 1}

// victim returns node 1, with a peer 2 that never answers.
func victim(t testing.TB, limits Limits) (*node, func() net.Conn) {
	t.Helper()
	l := listen(t)
	n := newNode(t, Options{Self: 1, Incarnation: 7, Listener: l, Limits: limits, Cluster: ours})
	n.links.SetPeers([]Peer{{ID: 2, Addr: "127.0.0.1:1"}})
	return n, func() net.Conn {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
}

func write(t testing.TB, conn net.Conn, b []byte) {
	t.Helper()
	if _, err := conn.Write(b); err != nil {
		t.Fatal(err)
	}
}

// closed waits until the other side has closed the connection.
func closed(t testing.TB, conn net.Conn) {
	t.Helper()
	if err := conn.SetReadDeadline(time.Now().Add(hangLimit)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the connection stays open")
	}
}

func greet(t testing.TB, conn net.Conn, change func(*hello)) (welcome, error) {
	t.Helper()
	h := hello{lowest: 1, highest: wire.Version, cluster: ours, from: 2, to: 1, inc: 5, levels: ownLevels}
	if change != nil {
		change(&h)
	}
	write(t, conn, appendHello(nil, &h))
	kind, body, err := readGreeting(conn)
	if err != nil {
		t.Fatal(err)
	}
	return decodeWelcome(kind, body)
}

func TestHello(t *testing.T) {
	n, dial := victim(t, Limits{})
	for _, c := range []struct {
		reason Refusal // 0: accepted
		change func(*hello)
	}{
		{0, nil},
		{0, func(h *hello) { h.highest = 200 }},
		{RefusedVersion, func(h *hello) { h.lowest, h.highest = wire.Version+1, wire.Version+3 }},
		{RefusedVersion, func(h *hello) { h.lowest, h.highest = 0, 0 }},
		{RefusedCluster, func(h *hello) { h.cluster[15]++ }},
		{0, func(h *hello) { h.cluster = ClusterID{} }}, // a node that waits for admission
		{RefusedSelf, func(h *hello) { h.from = 1 }},
		{RefusedOther, func(h *hello) { h.to = 3 }},
		{RefusedUnknown, func(h *hello) { h.from = 3 }},
		{0, func(h *hello) { h.inc = 6 }},
		{RefusedKey, func(h *hello) { h.proof = 1 }},
	} {
		conn := dial()
		w, err := greet(t, conn, c.change)
		var refused *RefusedError
		switch {
		case c.reason == 0:
			if err != nil || w != (welcome{version: wire.Version, node: 1, inc: 7, levels: ownLevels}) {
				t.Errorf("%+v, %v", w, err)
			}
		case !errors.As(err, &refused) || refused.Reason != c.reason:
			t.Errorf("%v, want %s", err, c.reason)
		default:
			closed(t, conn)
		}
	}
	for reason, count := range n.links.Refused() {
		if want := map[Refusal]uint64{RefusedVersion: 2}[reason]; count != max(want, 1) {
			t.Errorf("%s: counted %d", reason, count)
		}
	}
	if n := len(n.links.Refused()); n != 6 {
		t.Errorf("%d reasons counted", n)
	}
}

func TestGarbageInsteadOfHello(t *testing.T) {
	n, dial := victim(t, Limits{Handshake: 200 * time.Millisecond})
	good := appendHello(nil, &hello{lowest: 1, highest: 1, from: 2, to: 1, inc: 5, levels: ownLevels})
	bad := bytes.Clone(good)
	bad[60] ^= 4
	long := bytes.Clone(good)
	long[0] = 0x30 // announces 800 MB
	for i, b := range [][]byte{
		nil, []byte("GET / HTTP/1.1\r\n\r\n"), []byte("*1\r\n$4\r\nPING\r\n"), good[:len(good)-1], good[:3], bad, long, bytes.Repeat([]byte{0xff}, 10_000),
		appendBeat(nil, kindPing, 1), wire.AppendControl(nil, kindHello, []byte("short")), wire.AppendFrame(nil, request(1, 0, 1)),
	} {
		conn := dial()
		_, _ = conn.Write(b)
		closed(t, conn)
		if got := n.links.Refused()[RefusedGarbage]; got != uint64(i+1) {
			t.Errorf("after %q: %d refused", b[:min(len(b), 20)], got)
		}
	}
}

func TestGarbageAfterHello(t *testing.T) {
	good := wire.AppendFrame(nil, request(1, 0, 100))
	bad := bytes.Clone(good)
	bad[70] ^= 1
	future := bytes.Clone(good)
	future[4] = 9
	for name, b := range map[string][]byte{
		"corrupt": bad, "of another version": future, "cut off": good[:40], "noise": bytes.Repeat([]byte{0x17}, 100_000),
		"hello again": appendHello(nil, &sampleHello), "short status": wire.AppendControl(nil, kindStatus, []byte("x")),
		"long ping": wire.AppendControl(nil, kindPing, make([]byte, 9)), "unknown kind": wire.AppendControl(nil, 0x7f, []byte("x")),
	} {
		n, dial := victim(t, Limits{})
		conn := dial()
		if _, err := greet(t, conn, nil); err != nil {
			t.Fatal(err)
		}
		write(t, conn, good)
		_, _ = conn.Write(b)
		if name == "cut off" {
			_ = conn.(*net.TCPConn).CloseWrite()
		}
		closed(t, conn)
		n.await(t, name, func() bool { return n.count() == 1 }) // the complete frames were delivered
	}
}

func TestSilenceAfterHello(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := newNetwork()
		n := newNode(t, Options{Self: 1, Listener: network.listen(1), Dial: network.dialer(1), Cluster: ours})
		n.links.SetPeers([]Peer{{ID: 2, Addr: address(2)}})
		conn, err := network.dialer(2)(t.Context(), address(1))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		if _, err := greet(t, conn, nil); err != nil {
			t.Fatal(err)
		}
		write(t, conn, wire.AppendFrame(nil, request(1, 0, 100)))
		write(t, conn, wire.AppendControl(nil, kindStatus, rollback.Status{}.Append(nil)))
		closed(t, conn)
		n.await(t, "the complete frame", func() bool { return n.count() == 1 })
	})
}

// TestBadRow: a row that is damaged at the sender does not end the connection.
func TestBadRow(t *testing.T) {
	n, dial := victim(t, Limits{})
	conn := dial()
	if _, err := greet(t, conn, nil); err != nil {
		t.Fatal(err)
	}
	row := (&object.KeyRow{Value: object.Value{Stamp: object.Stamp{HLC: 1 << 50, Node: 1, Inc: 1}, Kind: object.ValueBytes, Bytes: []byte("v")}}).AppendRow(nil)
	row[len(row)-1] ^= 1
	write(t, conn, wire.AppendFrame(nil, &wire.ReadReply{Header: wire.Header{ID: 1}, Rows: []wire.Row{{Ref: object.KeyRef{Name: []byte("k")}, Bytes: row}}}))
	write(t, conn, wire.AppendFrame(nil, request(2, 0, 1)))
	n.await(t, "the next message", func() bool { return n.count() == 1 })
	if s := n.links.Stats()[0]; s.BadRows != 1 || s.Received != 1 || !s.In || n.got[0].Head().ID != 2 {
		t.Errorf("%+v", s)
	}
}

// TestReadsInPieces: messages arrive complete however TCP divides the stream, and memory for a long frame grows only as its bytes
// arrive.
func TestReadsInPieces(t *testing.T) {
	var stream []byte
	var ids []uint64
	for i, size := range []int{0, 10, 3000, 5000, 70_000, 1, 200_000, 64<<10 - 70, 30} {
		stream = wire.AppendFrame(stream, request(uint64(i), 0, size))
		stream = appendBeat(stream, kindPing, uint64(i))
		ids = append(ids, uint64(i))
	}
	for _, step := range []int{7, 50, 1000, 4096, 65536, len(stream)} {
		n := &node{more: make(chan struct{}, 1)}
		k := newLink(&Links{handler: n, start: time.Now()}, Peer{ID: 2})
		far, near := net.Pipe()
		k.in = &half{conn: near, raw: near}
		r := newReader(k, k.in)
		go func() {
			for rest := stream; len(rest) > 0; rest = rest[min(step, len(rest)):] {
				if _, err := far.Write(rest[:min(step, len(rest))]); err != nil {
					return
				}
			}
			_ = far.Close()
		}()
		if err := r.run(); err != nil {
			t.Fatal(err)
		}
		if len(n.got) != len(ids) || k.owed != ids[len(ids)-1] {
			t.Fatalf("in steps of %d: %d messages, last ping %d", step, len(n.got), k.owed)
		}
		for i, m := range n.got {
			if m.Head().ID != ids[i] {
				t.Fatalf("in steps of %d: message %d in place of %d", step, m.Head().ID, i)
			}
		}
	}
}

func TestAnnouncedLengthTakesNoMemory(t *testing.T) {
	n := &node{more: make(chan struct{}, 1)}
	k := newLink(&Links{handler: n, start: time.Now()}, Peer{ID: 2})
	r := newReader(k, &half{})
	frame := []byte{0x3f, 0, 0, 0, wire.Version} // announces a gigabyte
	for range 100_000 {
		if len(frame) == 0 {
			frame = make([]byte, 10_000)
		}
		size := copy(r.buf[r.have:], frame)
		frame = frame[size:]
		r.have += size
		full := r.have == len(r.buf)
		if err := r.split(); err != nil {
			t.Fatal(err)
		}
		if err := r.fit(size, full); err != nil {
			t.Fatal(err)
		}
		if len(r.buf) > max(2*r.have, smallBuffer) {
			t.Fatalf("%d bytes have come and %d are kept", r.have, len(r.buf))
		}
		if r.have > 10<<20 {
			return
		}
	}
	t.Fatal("nothing moved")
}

// TestCrowd: the number of connections that send no hello is bounded.
func TestCrowd(t *testing.T) {
	n, dial := victim(t, Limits{Handshakes: 3})
	var conns []net.Conn
	for range 10 {
		conns = append(conns, dial())
	}
	for _, c := range conns[3:] {
		closed(t, c)
	}
	for _, c := range conns[:3] {
		_ = c.(*net.TCPConn).CloseWrite()
		closed(t, c)
	}
	if r := n.links.Refused(); r[RefusedCrowded] != 7 || r[RefusedGarbage] != 3 {
		t.Errorf("refused: %v", r)
	}
	if _, err := greet(t, dial(), nil); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}

func FuzzAccept(f *testing.F) {
	good := appendHello(nil, &hello{lowest: 1, highest: 1, from: 2, to: 1, inc: 5, levels: ownLevels})
	f.Add(good)
	f.Add(append(bytes.Clone(good), appendBeat(nil, kindPing, 1)...))
	f.Add(append(bytes.Clone(good), wire.AppendFrame(nil, request(1, 800, 9))...))
	f.Add(good[:9])
	n := newNetwork()
	v := newNode(f, Options{Self: 1, Incarnation: 7, Listener: n.listen(1), Dial: n.dialer(1), Limits: Limits{BackoffMin: time.Hour, BackoffMax: time.Hour}})
	v.links.SetPeers([]Peer{{ID: 2, Addr: address(2)}})
	f.Fuzz(func(t *testing.T, b []byte) {
		far, near := net.Pipe()
		done := make(chan struct{})
		go func() {
			defer close(done)
			_, _ = io.Copy(io.Discard, far)
		}()
		served := make(chan struct{})
		go func() {
			defer close(served)
			v.links.shaking.Add(1)
			v.links.serve(near)
		}()
		_, _ = far.Write(b)
		_ = far.Close()
		<-served
		<-done
	})
}

func FuzzFrames(f *testing.F) {
	f.Add(wire.AppendFrame(appendBeat(nil, kindPing, 1), request(1, 0, 5)), uint16(3))
	f.Add([]byte{0, 1, 0, 0, wire.Version, 1}, uint16(1))
	f.Fuzz(func(t *testing.T, b []byte, step uint16) {
		n := &node{more: make(chan struct{}, 1)}
		k := newLink(&Links{handler: n, start: time.Now()}, Peer{ID: 2})
		far, near := net.Pipe()
		k.in = &half{conn: near, raw: near}
		go func() {
			for rest := b; len(rest) > 0; rest = rest[min(int(step)+1, len(rest)):] {
				if _, err := far.Write(rest[:min(int(step)+1, len(rest))]); err != nil {
					return
				}
			}
			_ = far.Close()
		}()
		_ = newReader(k, k.in).run()
		_ = near.Close()
		// All messages that were accepted are ones that a peer can send.
		for _, m := range n.got {
			if _, err := wire.Size(m); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestAWaitingNodeProvesAPassword(t *testing.T) {
	var demand atomic.Pointer[Demand]
	l := listen(t)
	n := newNode(t, Options{Self: 1, Incarnation: 7, Listener: l, Cluster: ours, Demand: func() Demand { return *demand.Load() }})
	secret := [][]byte{[]byte("other"), []byte("secret")}
	for name, c := range map[string]struct {
		demand  Demand
		member  bool
		given   [][]byte
		ofNode  object.NodeID // for which the proofs are made
		refusal Refusal
		shown   Protection
	}{
		"right":                   {demand: Demand{Passwords: secret[1:]}, given: secret, ofNode: 2},
		"wrong":                   {demand: Demand{Passwords: secret[1:]}, given: secret[:1], ofNode: 2, refusal: RefusedPassword},
		"none":                    {demand: Demand{Passwords: secret}, refusal: RefusedPassword},
		"of another node":         {demand: Demand{Passwords: secret}, given: secret, ofNode: 3, refusal: RefusedPassword},
		"nothing suffices":        {given: secret, ofNode: 2, refusal: RefusedPassword},
		"not known yet":           {demand: Demand{Unknown: true}, given: secret, ofNode: 2, refusal: RefusedUnknown},
		"open":                    {demand: Demand{Open: true}},
		"would lose its password": {demand: Demand{Open: true}, shown: Protection{Password: true}, refusal: RefusedOpen},
		"takes the password":      {demand: Demand{Open: true, Protection: Protection{Password: true}}},
		"password, not known yet": {demand: Demand{Open: true, Unknown: true}, shown: Protection{Password: true}, refusal: RefusedUnknown},
		"no certificates":         {demand: Demand{Open: true, Protection: Protection{Certificates: true}}, refusal: RefusedLax},
		"certificates":            {demand: Demand{Open: true, Protection: Protection{Certificates: true}}, shown: Protection{Certificates: true}},
		"member":                  {demand: Demand{Passwords: secret}, member: true},
	} {
		demand.Store(&c.demand)
		n.links.SetPeers([]Peer{{ID: 2, Addr: "127.0.0.1:1", Waiting: !c.member}})
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		_, err = greet(t, conn, func(h *hello) {
			h.passwords = passwordProofs(c.given, c.ofNode, h.inc)
			h.protection = c.shown
		})
		_ = conn.Close()
		if refused, ok := errors.AsType[*RefusedError](err); ok && refused.Reason != c.refusal || !ok && (err != nil || c.refusal != 0) {
			t.Errorf("%s: %v, want %s", name, err, c.refusal)
		}
	}
}
