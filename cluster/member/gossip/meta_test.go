package gossip

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"reflect"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func full() announcement {
	return announcement{
		Meta: Meta{
			Client: "redis.example.com:6379", Forward: "redis.example.com:7379", Peer: "[fd00::1]:16379",
			Rack: "räck 1", DC: "dc", Weight: 3, Epoch: 1 << 40, RingHash: 1<<64 - 1, Lineage: 5, OneSlot: 1 << 15, Load: 999,
		},
		incarnation: 77, leaving: true, settled: true, unheard: []object.NodeID{3, 1 << 63},
	}
}

func TestMetaRoundTrip(t *testing.T) {
	most := full()
	most.unheard = nil
	for i := range maxUnheard {
		most.unheard = append(most.unheard, object.NodeID(i+1))
	}
	bare := announcement{Meta: Meta{Weight: 1}, incarnation: 1}
	onlyPeer := announcement{Meta: Meta{Peer: "a:1", Weight: 1}, incarnation: 1}
	for _, a := range []announcement{full(), most, bare, onlyPeer} {
		b := a.appendTo(nil)
		got, err := parseAnnouncement(b)
		if err != nil || !reflect.DeepEqual(got, a) || len(b) > metaMax {
			t.Errorf("%d bytes: %+v, %v\nwant %+v", len(b), got, err, a)
		}
		later, err := parseAnnouncement(append(b, 1, 2, 3))
		if err != nil || !reflect.DeepEqual(later, a) {
			t.Errorf("with what a later version adds: %+v, %v", later, err)
		}
		old := a
		old.OneSlot = 0
		if got, err := parseAnnouncement(b[:len(b)-2]); err != nil || !reflect.DeepEqual(got, old) {
			t.Errorf("as nodes wrote it that knew of no databases of one slot: %+v, %v", got, err)
		}
		old.Lineage = 0
		if got, err := parseAnnouncement(b[:len(b)-10]); err != nil || !reflect.DeepEqual(got, old) {
			t.Errorf("as nodes wrote it that knew of no lineages: %+v, %v", got, err)
		}
		for n := range b {
			if n == len(b)-2 || n == len(b)-10 {
				continue
			}
			if _, err := parseAnnouncement(b[:n]); !errors.Is(err, ErrMeta) {
				t.Errorf("first %d of %d bytes: %v", n, len(b), err)
			}
		}
	}
}

// Other nodes send the bytes of version 1, so these never change. New fields are added at the end.
func TestMetaGolden(t *testing.T) {
	a := announcement{Meta: Meta{Client: "n1:6379", Peer: "n1:16379", Rack: "r", Weight: 2, Epoch: 3, RingHash: 4, Lineage: 9, OneSlot: 6, Load: 5}, incarnation: 6, unheard: []object.NodeID{8}}
	want := "0100" + "0000000000000006" + "0000000000000003" + "0000000000000004" + "00000005" + "00000002" +
		"026e3118eb" + "ff" + "003ffb" + "0172" + "00" + "00" + "010000000000000008" +
		"0000000000000009" + "0006"
	if got := fmt.Sprintf("%x", a.appendTo(nil)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestMetaCheck(t *testing.T) {
	good := full().Meta
	for name, c := range map[string]struct {
		change func(*Meta)
		want   string
	}{
		"no port":        {func(m *Meta) { m.Client = "h" }, "client address"},
		"port 0":         {func(m *Meta) { m.Forward = "h:0" }, "forward address"},
		"named port":     {func(m *Meta) { m.Peer = "h:http" }, "peer address"},
		"no host":        {func(m *Meta) { m.Client = ":1" }, "client address"},
		"odd host":       {func(m *Meta) { m.Client = "a b:1" }, "client address"},
		"host with line": {func(m *Meta) { m.Client = "a\r\nb:1" }, "client address"},
		"question mark":  {func(m *Meta) { m.Client = "?:1" }, "client address"},
		"odd form":       {func(m *Meta) { m.Client = "h:01" }, "h:1"},
		"long rack":      {func(m *Meta) { m.Rack = strings.Repeat("r", 64) }, "rack"},
		"rack with line": {func(m *Meta) { m.Rack = "a\n" }, "rack"},
		"dc not UTF-8":   {func(m *Meta) { m.DC = "\xff" }, "datacenter"},
		"weight":         {func(m *Meta) { m.Weight = maxWeight + 1 }, "weight"},
		"too much": {func(m *Meta) {
			m.Client, m.Forward, m.Peer = strings.Repeat("a", 150)+":1", strings.Repeat("b", 150)+":1", strings.Repeat("c", 150)+":1"
		}, "bytes"},
	} {
		m := good
		c.change(&m)
		if err := m.Check(); !errors.Is(err, ErrMeta) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want something with %q", name, err, c.want)
		}
	}
	if err := good.Check(); err != nil {
		t.Error(err)
	}
}

func FuzzMeta(f *testing.F) {
	a := full()
	f.Add(a.appendTo(nil))
	f.Add(bytes.Repeat([]byte{1}, 80))
	f.Fuzz(func(t *testing.T, b []byte) {
		a, err := parseAnnouncement(b)
		if err != nil {
			if !errors.Is(err, ErrMeta) {
				t.Fatal(err)
			}
			return
		}
		if err := a.Check(); err != nil {
			t.Fatalf("read what cannot be told: %v", err)
		}
		again := a.appendTo(nil)
		c, err := parseAnnouncement(again)
		if err != nil || !reflect.DeepEqual(a.fitted(), c) {
			t.Fatalf("%+v became %+v, %v", a, c, err)
		}
		for _, addr := range []string{a.Client, a.Forward, a.Peer} {
			if _, _, err := net.SplitHostPort(addr); addr != "" && err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestDescriptionFollowsTheOlderFields(t *testing.T) {
	a := full()
	older := a.appendTo(nil)
	a.Description = Description{Name: "n1", Version: "v2", Admin: "[fd00::1]:18379"}
	b := a.appendTo(nil)
	if rest, ok := bytes.CutPrefix(b, older); !ok || fmt.Sprintf("%x", rest) != "026e31"+"027632"+"0047cb" {
		t.Errorf("%x\nafter %x", b, older)
	}
	if got, err := parseAnnouncement(append(b, 1, 2, 3)); err != nil || !reflect.DeepEqual(got, a) {
		t.Errorf("%+v, %v", got, err)
	}
	for n := len(older); n < len(b); n++ {
		if got, err := parseAnnouncement(b[:n]); err != nil || got.Admin != "" || got.Name != "" && got.Name != a.Name {
			t.Errorf("first %d of %d bytes: %+v, %v", n, len(b), got, err)
		}
	}
	forged := appendText(appendText(older, "a\x1b[2J"), "v2")
	if got, err := parseAnnouncement(forged); err != nil || got.Description != (Description{Version: "v2"}) {
		t.Errorf("a name with control characters: %+v, %v", got, err)
	}
}

// A description never keeps a node from starting, and never makes its meta too long for memberlist.
func TestDescriptionTakesTheSpaceThatIsLeft(t *testing.T) {
	a := announcement{Meta: Meta{Client: strings.Repeat("a", maxHost) + ":1", Weight: 1}, incarnation: 1}
	for next := a.Meta; next.Check() == nil && next.checkSpace(fullListSpace) == nil; next.Peer = "b" + cmp.Or(next.Peer, ":1") {
		a.Meta = next
	}
	a.Description = Description{Name: "node1", Version: strings.Repeat("v", maxPlace), Admin: "c:1"}
	if err := a.Check(); err != nil {
		t.Fatal(err)
	}
	if got, err := parseAnnouncement(a.appendTo(nil)); err != nil || got.Description != a.Description {
		t.Errorf("with all nodes heard: %+v, %v", got.Description, err)
	}
	for len(a.unheard) < maxUnheard {
		a.unheard = append(a.unheard, object.NodeID(len(a.unheard)+1))
		if got, err := parseAnnouncement(a.appendTo(nil)); err != nil || len(got.unheard) != len(a.unheard) {
			t.Errorf("with %d nodes unheard: %+v, %v", len(a.unheard), got, err)
		}
	}
}
