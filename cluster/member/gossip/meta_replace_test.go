package gossip

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func hearingNobody(m Meta) announcement {
	a := announcement{Meta: m}
	for id := range object.NodeID(maxUnheard) {
		a.unheard = append(a.unheard, id+1)
	}
	return a
}

// fitsOlder is the rule by which release 0.4 accepts what it has parsed.
func fitsOlder(m Meta) bool {
	if m.Replaces == "" {
		m.Description = Description{}
	}
	a := announcement{Meta: m}
	return len(m.Replaces) <= 253 && len(a.appendUncut(nil)) <= 376
}

// A node whose wish did not arrive would join as a further member. So the field is announced whole, or as a digest.
func TestReplacesIsNeverCut(t *testing.T) {
	for _, d := range []Description{{}, {Name: strings.Repeat("n", maxPlace), Version: "v1", Admin: "other:2"}} {
		for length := 1; length <= maxSeedLen; length++ {
			a := hearingNobody(Meta{Client: "host:1", Weight: 1, Description: d, Replaces: strings.Repeat("r", length)})
			if err := a.Check(); err != nil {
				t.Fatalf("%d bytes: %v", length, err)
			}
			got, err := parseAnnouncement(a.appendTo(nil))
			if err != nil || !Refers(got.Replaces, a.Replaces) || Refers(got.Replaces, a.Replaces[1:]+"s") || length < 200 && got.Meta != a.Meta {
				t.Fatalf("%d bytes: %+v, %v", length, got, err)
			}
		}
	}
}

// A pod has its DNS name in three addresses, and in Replaces.
func TestEveryDNSNameCanBeAnnounced(t *testing.T) {
	label := strings.Repeat("l", maxPlace)
	for _, place := range []Meta{{Peer: "10.0.0.4:16379", Rack: "eu-central-1a"}, {Peer: "[fd00:1111:2222:3333:4444:5555:6666:7777]:16379", Rack: label, DC: label}} {
		for length := 1; length <= maxHost; length++ {
			m, host := place, strings.Repeat("h", length)
			m.Client, m.Forward, m.Weight = host+":6379", host+":7379", 1
			m.Description = Description{Name: label, Version: "0.4.0+git20260131235959.1a2b3c4d", Admin: host + ":18379"}
			for _, m.Replaces = range []string{"", m.Client, strings.Repeat("o", maxHost) + ":6379"} {
				checkAnnounced(t, hearingNobody(m))
			}
		}
	}
}

func checkAnnounced(t *testing.T, a announcement) {
	t.Helper()
	if err := a.Check(); err != nil {
		t.Fatalf("%+v: %v", a.Meta, err)
	}
	b := a.appendTo(nil)
	got, err := parseAnnouncement(b)
	want := a.Meta
	want.Description, want.Replaces = got.Description, got.Replaces
	switch {
	case err != nil || got.Meta != want || !Refers(got.Replaces, a.Replaces):
		t.Fatalf("%+v became %+v, %v", a.Meta, got.Meta, err)
	case !reflect.DeepEqual(got.unheard, a.unheard[:len(got.unheard)]) && len(got.unheard) > 0 || a.Replaces == "" && len(got.unheard) < 4:
		t.Fatalf("%+v has the unheard nodes %v", a.Meta, got.unheard)
	case fitsOlder(a.Meta) && !bytes.Equal(b, a.appendUncut(nil)):
		t.Fatalf("%+v has other bytes than in release 0.4", a.Meta)
	}
	least := a.Meta
	least.Description = Description{}
	if fitsOlder(least) && (!fitsOlder(got.Meta) || got.Replaces != a.Replaces) {
		t.Fatalf("release 0.4 cannot act on %+v", got.Meta)
	}
}

func TestOwnNameStaysBesideReplaces(t *testing.T) {
	name := strings.Repeat("n", maxPlace)
	a := announcement{Meta: Meta{Client: strings.Repeat("h", maxHost) + ":1", Weight: 1, Replaces: name, Description: Description{Name: name}}}
	if got, err := parseAnnouncement(a.appendTo(nil)); err != nil || got.Name != name || !Refers(got.Replaces, name) {
		t.Errorf("%+v, %v", got.Meta, err)
	}
}

func TestReplicaPortIsNeverCut(t *testing.T) {
	label := strings.Repeat("l", maxPlace)
	for length := 1; length <= maxHost; length++ {
		host := strings.Repeat("h", length)
		for _, m := range []Meta{{Replica: host + ":8379"}, {Replica: "other:1"}, {NoClusterCommands: true}, {Placement: 5}, {Replica: host + ":8379", Replaces: host}} {
			m.Client, m.Peer, m.Rack, m.DC, m.Weight = host+":6379", "10.0.0.4:16379", label, label, 1
			m.Description = Description{Name: label, Version: "v1", Admin: host + ":18379"}
			a := hearingNobody(m)
			got, err := parseAnnouncement(a.appendTo(nil))
			if err != nil || got.Replica != m.Replica || got.NoClusterCommands != m.NoClusterCommands || got.Placement != m.Placement ||
				!Refers(got.Replaces, m.Replaces) || m.Replaces == "" && len(got.unheard) < 4 {
				t.Fatalf("%d bytes: %+v, %v", length, got, err)
			}
		}
	}
}
