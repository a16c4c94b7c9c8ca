package peer

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/rollback"
	"github.com/rondokv/rondo/cluster/wire"
)

// The hellos of releases before commit c0c2524 are refused with a reason that those releases can read.
func TestHelloOfTooOldRelease(t *testing.T) {
	_, dial := victim(t, Limits{})
	full := appendHello(nil, &hello{lowest: 1, highest: 1, cluster: ours, from: 2, to: 1, inc: 5})
	_, body, err := wire.Control(full)
	if err != nil {
		t.Fatal(err)
	}
	for _, able := range [][]byte{{}, {1}, {0xff}, {0xff, 1}, {0xfe, 3}} {
		conn := dial()
		write(t, conn, wire.AppendControl(nil, kindHello, append(body[:helloLen:helloLen], able...)))
		kind, answer, err := readGreeting(conn)
		if err != nil || kind != kindRefusal || Refusal(answer[0]) != RefusedVersion {
			t.Errorf("abilities %s: %s %x, %v", hex.EncodeToString(able), kind, answer, err)
		}
	}
}

// A peer whose welcome lacks a required ability gets no link until it is upgraded.
func TestWelcomeOfTooOldRelease(t *testing.T) {
	far := listen(t)
	n := newNode(t, Options{Self: 1, Listener: listen(t)})
	n.links.SetPeers([]Peer{{ID: 2, Addr: far.Addr().String()}})
	for _, able := range []abilities{0xff, ableRequired} {
		conn, err := far.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		kind, body, err := readGreeting(conn)
		if err != nil || kind != kindHello || len(body) != helloLen+2+rollback.StatusLen {
			t.Fatalf("%s of %d bytes: %v", kind, len(body), err)
		}
		write(t, conn, appendWelcome(nil, &welcome{version: 1, node: 2, inc: 1, able: able}))
		old := able != ableRequired
		for n.links.TooOld(2) != old {
			<-time.After(time.Millisecond) // until the welcome was read
		}
		if sent := n.links.Send(2, &wire.Notice{What: 1}); sent == old {
			t.Errorf("abilities %d: sent %v", able, sent)
		}
	}
}
