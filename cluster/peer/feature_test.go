package peer

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/rollback"
	"github.com/rondokv/rondo/cluster/wire"
)

// ableOfC0c2524 are the abilities of commit c0c2524.
const ableOfC0c2524 abilities = 1023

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

// Both sides use the lower of their levels. The hello of commit 010f5807 ends before the level, and a later hello may be longer.
func TestFeatureLevel(t *testing.T) {
	for name, tt := range map[string]struct {
		end  []byte
		want wire.FeatureLevel
	}{
		"010f5807": {nil, wire.FeatureLevel0},
		"level 1":  {[]byte{0, 1}, wire.FeatureLevel1},
		"later":    {[]byte{1, 0, 7, 7}, wire.OwnFeatureLevel},
	} {
		t.Run(name, func(t *testing.T) {
			n, dial := victim(t, Limits{})
			if _, known := n.links.FeatureLevel(2); known {
				t.Fatal("the level is known before a handshake")
			}
			_, body, err := wire.Control(appendHello(nil, &hello{lowest: 1, highest: 1, cluster: ours, from: 2, to: 1, inc: 5, able: ableAll}))
			if err != nil {
				t.Fatal(err)
			}
			conn := dial()
			write(t, conn, wire.AppendControl(nil, kindHello, append(body[:helloLen+2+rollback.StatusLen], tt.end...)))
			kind, answer, err := readGreeting(conn)
			if err != nil {
				t.Fatal(err)
			}
			if w, err := decodeWelcome(kind, answer); err != nil || w.level != tt.want {
				t.Fatalf("the welcome has level %d, want %d: %v", w.level, tt.want, err)
			}
			level, known := n.links.FeatureLevel(2)
			for ; !known; level, known = n.links.FeatureLevel(2) {
				<-time.After(time.Millisecond) // until the link has taken the connection
			}
			if level != tt.want {
				t.Errorf("the link has level %d, want %d", level, tt.want)
			}
		})
	}
}

// A peer whose welcome lacks a required ability gets no link until it is upgraded.
func TestWelcomeOfTooOldRelease(t *testing.T) {
	far := listen(t)
	n := newNode(t, Options{Self: 1, Listener: listen(t)})
	n.links.SetPeers([]Peer{{ID: 2, Addr: far.Addr().String()}})
	for _, able := range []abilities{0xff, ableOfC0c2524, ableAll &^ 0x4000, ableAll} {
		conn, err := far.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		kind, body, err := readGreeting(conn)
		if err != nil || kind != kindHello || len(body) != helloLen+2+rollback.StatusLen+2 {
			t.Fatalf("%s of %d bytes: %v", kind, len(body), err)
		}
		if got := hex.EncodeToString(body[helloLen:][:2]); got != "ffff" {
			t.Errorf("the hello announces the abilities %s, but commit 010f5807 needs all bits", got)
		}
		write(t, conn, appendWelcome(nil, &welcome{version: 1, node: 2, inc: 1, able: able}))
		old := able != ableAll
		for n.links.TooOld(2) != old {
			<-time.After(time.Millisecond) // until the welcome was read
		}
		if sent := n.links.Send(2, &wire.Notice{What: 1}); sent == old {
			t.Errorf("abilities %d: sent %v", able, sent)
		}
	}
}

// The required level follows the list of members, which a greeting without that level leaves out if it is empty.
func TestRequiredLevelInGreetings(t *testing.T) {
	for _, members := range []rollback.Requirements{"", rollback.ParseRequirements(append([]byte{0, 1}, make([]byte, 100)...))} {
		for _, sent := range []levels{{wire.FeatureLevel3, 0}, {wire.FeatureLevel4, wire.FeatureLevel3}} {
			_, status, got, err := parseAbilities(appendAbilities(nil, ableAll, rollback.Status{Members: members}, sent))
			if err != nil || got != sent || status.Members != members {
				t.Errorf("%v with the members %q arrives as %v with %q: %v", sent, members, got, status.Members, err)
			}
		}
	}
}
