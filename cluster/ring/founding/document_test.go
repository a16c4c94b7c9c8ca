package founding

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
)

// A stored document of format version 1 becomes a document with the same lists, and is the same on all members.
func TestDocumentOfVersion1(t *testing.T) {
	c := charterOf(nil)
	var members []ring.Member
	for id := range ring.NodeID(3) {
		members = append(members, ring.Member{Node: ring.Node{ID: id + 1, Weight: 1}, Client: "h:1", Peer: "h:2", Gossip: "h:3"})
	}
	d, err := Found(c, members)
	if err != nil {
		t.Fatal(err)
	}
	lists := slices.Clone(d.Lists)
	slices.Reverse(lists) // another order than the present placement would give
	old := map[string]any{
		"version": 1, "formed": true, "cluster": d.Cluster, "name": d.Name, "founders": d.Founders, "word": 1, "epoch": 1,
		"replicas": 3, "slots_per_partition": 1024, "members": d.Members, "lists": lists, "hash": 7,
	}
	read := func() (*Document, *ring.Ring, error) {
		b, err := json.Marshal(old)
		if err != nil {
			t.Fatal(err)
		}
		return DecodeDocument(b)
	}
	was, r, err := read()
	if err != nil {
		t.Fatal(err)
	}
	if was.Phase != Formed || was.Epoch != 1 || !slices.EqualFunc(was.Lists, lists, slices.Equal) || r.Partitions() != 16 {
		t.Errorf("%+v", was)
	}
	old["members"] = []ring.Member{d.Members[0], d.Members[1], {Node: d.Members[2].Node, Client: "elsewhere:1"}}
	if again, _, err := read(); err != nil || again.Hash() != was.Hash() {
		t.Errorf("another member reads it as another document: %v", err)
	}
	for name, wrong := range map[string]any{"epoch": 2, "cluster": "word", "lists": lists[1:], "members": d.Members[:1]} {
		right := old[name]
		old[name] = wrong
		if _, _, err := read(); !errors.Is(err, ErrDocument) {
			t.Errorf("wrong %s: %v", name, err)
		}
		old[name] = right
	}
}

func TestStoredDocument(t *testing.T) {
	d, err := Alone(charterOf(nil), ClusterID{7}, ring.Member{Node: ring.Node{ID: 7, Weight: 1}})
	if err != nil {
		t.Fatal(err)
	}
	d.Register, d.Former[0] = []byte{1, 2}, 9
	b, err := d.EncodeStored()
	if err != nil {
		t.Fatal(err)
	}
	again, _, err := DecodeDocument(b)
	if err != nil || again.Phase != Formed || string(again.Register) != "\x01\x02" || again.Former != d.Former || again.Hash() != d.Hash() || again.ConfigHash() != d.ConfigHash() {
		t.Errorf("%+v, %v", again, err)
	}
	for _, wrong := range []string{"", "{", `{"version":3}`, `{"version":2,"phase":"formed","document":{}}`, `{"version":2,"phase":"odd"}`} {
		if _, _, err := DecodeDocument([]byte(wrong)); !errors.Is(err, ErrDocument) {
			t.Errorf("%q: %v", wrong, err)
		}
	}
}
