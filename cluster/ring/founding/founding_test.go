package founding

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// founder is a node of a simulated founding, without gossip.
type founder struct {
	Machine
	member ring.Member
	stored *Document // survives a crash
	epoch  uint64
	said   ConfigHash
	formed bool
	refuse error
}

func charterOf(change func(*Charter)) Charter {
	c := Charter{Name: "rondo", Founders: []string{"10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1"}, Replicas: 3, Slots: 1024} // few partitions, the same rules
	if change != nil {
		change(&c)
	}
	return c
}

func addressesOf(c Charter) (at []netip.AddrPort) {
	for _, f := range c.Founders {
		at = append(at, netip.MustParseAddrPort(f))
	}
	return at
}

func newFounder(c Charter, number int, id object.NodeID) *founder {
	addr := fmt.Sprintf("10.0.0.%d:1", number)
	return &founder{
		Machine: Machine{Charter: c, Self: id},
		member:  ring.Member{Node: ring.Node{ID: ring.NodeID(id), Weight: 1}, Client: addr, Peer: addr, Gossip: addr},
		said:    c.ConfigHash(),
	}
}

// sees returns the founder as gossip shows it.
func (f *founder) sees() Sighting {
	s := Sighting{Member: f.member, Alive: true, Up: true, Epoch: f.epoch, Hash: f.said}
	if f.epoch == 0 {
		s.Placement = PlacementOf(f.Charter.Peers)
	}
	return s
}

// step lets a founder look at what gossip shows, and carries out the verdict.
func (f *founder) step(seen ...Sighting) Verdict {
	v := f.Look(addressesOf(f.Charter), seen)
	if v.Agree != nil {
		f.stored, f.epoch, f.said = v.Agree, uint64(v.Agree.Epoch), v.Agree.ConfigHash()
		f.stored.Phase = Agreed
		f.Vote(v.Agree)
	}
	f.formed, f.refuse = f.formed || v.Formed, v.Refused
	return v
}

// crash restarts the founder. Only what it has stored is left.
func (f *founder) crash() {
	f.Machine = Machine{Charter: f.Charter, Self: f.Self}
	if f.stored != nil {
		f.Vote(f.stored)
	}
}

func TestFoundersFormOneRing(t *testing.T) {
	c := charterOf(nil)
	a, b, d := newFounder(c, 1, 11), newFounder(c, 2, 7), newFounder(c, 3, 9)
	if v := a.step(a.sees()); len(v.Missing) != 2 || !strings.HasPrefix(v.Waiting(), "10.0.0.2:1 (not heard of), 10.0.0.3:1") || v.Formed {
		t.Fatalf("alone: %+v", v)
	}
	if v := a.step(a.sees(), b.sees()); len(v.Missing) != 1 || !strings.Contains(v.Waiting(), "10.0.0.3:1") {
		t.Fatalf("two of three: %+v", v)
	}
	all := func() []Sighting { return []Sighting{d.sees(), a.sees(), b.sees()} }
	if v := a.step(all()...); v.Agree == nil || v.Formed {
		t.Fatalf("all there: %+v", v)
	}
	if v := a.step(all()...); v.Formed || len(v.Missing) != 2 || !strings.Contains(v.Waiting(), "has not agreed yet") {
		t.Fatalf("nobody else has voted: %+v", v)
	}
	b.step(all()...)
	d.step(all()...)
	for _, f := range []*founder{a, b, d} {
		if v := f.step(all()...); !v.Formed {
			t.Fatalf("all have voted: %+v", v)
		}
	}
	if a.stored.Hash() != b.stored.Hash() || a.stored.Hash() != d.stored.Hash() {
		t.Error("three rings")
	}
	bytes, err := a.stored.EncodeStored()
	if err != nil {
		t.Fatal(err)
	}
	again, r, err := DecodeDocument(bytes)
	if err != nil || r.Partitions() != 16 || r.Replicas() != 3 || again.Hash() != a.stored.Hash() {
		t.Errorf("read back: %+v, %v", again, err)
	}
	spoilt := strings.Replace(string(bytes), `"lists":[[`, `"lists":[[9,`, 1)
	if _, _, err := DecodeDocument([]byte(spoilt)); !errors.Is(err, ErrDocument) {
		t.Errorf("spoilt: %v", err)
	}
}

func TestFoundersThatDiffer(t *testing.T) {
	c := charterOf(nil)
	others := map[string]Charter{
		"another list of --founders":      charterOf(func(c *Charter) { c.Founders = []string{"10.0.0.1:1", "10.0.0.3:1"} }),
		"--replicas 2, here 3":            charterOf(func(c *Charter) { c.Replicas = 2 }),
		"--partition.slots 16, here 1024": charterOf(func(c *Charter) { c.Slots = 16 }),
	}
	for why, other := range others {
		a, b, odd := newFounder(c, 1, 11), newFounder(c, 2, 7), newFounder(other, 3, 9)
		// One founder is for each configuration and one is missing, so it is not known yet which is right.
		if v := a.step(a.sees(), odd.sees()); v.Refused != nil || len(v.Odd) != 1 || !strings.Contains(v.Odd[0], "10.0.0.3:1 has "+why) {
			t.Errorf("%s: one to one: %+v", why, v)
		}
		if v := a.step(a.sees(), b.sees(), odd.sees()); v.Refused != nil || v.Agree != nil || len(v.Odd) != 1 {
			t.Errorf("%s: the majority: %+v", why, v)
		}
		if odd.step(a.sees(), b.sees(), odd.sees()); odd.refuse == nil || !strings.Contains(odd.refuse.Error(), "10.0.0.1:1 has ") {
			t.Errorf("%s: the odd one goes on: %v", why, odd.refuse)
		}
		// A formed cluster is right, whatever the numbers.
		a.epoch = 1
		if odd.step(a.sees(), odd.sees()); odd.refuse == nil || !strings.Contains(odd.refuse.Error(), "there already") {
			t.Errorf("%s: after the ring was formed: %v", why, odd.refuse)
		}
	}
	// No founder is missing and neither configuration has more founders, so both founders stop.
	two := func(replicas int) Charter {
		return charterOf(func(c *Charter) { c.Founders, c.Replicas = []string{"10.0.0.1:1", "10.0.0.2:1"}, replicas })
	}
	a, b := newFounder(two(2), 1, 11), newFounder(two(1), 2, 7)
	a.step(a.sees(), b.sees())
	b.step(a.sees(), b.sees())
	if a.refuse == nil || b.refuse == nil {
		t.Errorf("a draw: %v, %v", a.refuse, b.refuse)
	}
}

// A node whose list names this founder, but which is not on the founder's own list, is reported and changes nothing.
func TestFounderNobodyListed(t *testing.T) {
	c := charterOf(nil)
	wrong := charterOf(func(c *Charter) { c.Founders = []string{"10.0.0.1:1", "10.0.0.2:1", "10.0.0.4:1"} })
	a, b, d, x := newFounder(c, 1, 11), newFounder(c, 2, 7), newFounder(c, 3, 9), newFounder(wrong, 4, 5)
	if v := a.step(a.sees(), b.sees(), d.sees(), x.sees()); v.Agree == nil || !slices.Contains(v.Odd, "10.0.0.4:1 is not among the founders") {
		t.Errorf("the founder: %+v", v)
	}
	if x.step(a.sees(), b.sees(), x.sees()); x.refuse == nil {
		t.Error("the stranger goes on")
	}
}

// A founder that returns with an empty directory is another node. Of two founders, one that saw the first node and one that saw
// the second, only one may have a ring.
func TestFounderWithAnEmptiedDirectory(t *testing.T) {
	c := charterOf(nil)
	a, b, old, anew := newFounder(c, 1, 11), newFounder(c, 2, 7), newFounder(c, 3, 9), newFounder(c, 3, 8)
	a.step(a.sees(), b.sees(), old.sees())
	if a.stored == nil || a.formed {
		t.Fatal("no vote")
	}
	gone := old.sees()
	gone.Alive, gone.Up, gone.Why = false, false, "dead"
	if v := b.step(a.sees(), b.sees(), old.sees(), anew.sees()); v.Agree != nil || len(v.Missing) != 1 {
		t.Fatalf("two nodes at one address: %+v", v)
	}
	if v := b.step(a.sees(), b.sees(), gone, anew.sees()); v.Agree != nil || v.Refused == nil || !strings.Contains(v.Refused.Error(), "emptied or replaced") {
		t.Fatalf("the other ring: %+v", v)
	}
	if v := a.step(a.sees(), b.sees(), gone, anew.sees()); v.Formed || !slices.Contains(v.Odd, "10.0.0.3:1 came back with another data directory") {
		t.Fatalf("the one that voted: %+v", v)
	}
}

// Whatever each founder sees and when, and whichever of them crash or are replaced, no two founders form different rings.
func TestFoundingNeverForks(t *testing.T) {
	formed := 0
	for seed := range testseed.Sample(3000) {
		r := rand.New(rand.NewPCG(seed, 1))
		c := charterOf(func(c *Charter) { c.Slots = 1024 })
		all := []*founder{newFounder(c, 1, 1), newFounder(c, 2, 2), newFounder(c, 3, 3)}
		live := slices.Clone(all)
		past := map[object.NodeID][]Sighting{} // all that was ever announced, since gossip may be late
		for range 60 {
			f := live[r.IntN(len(live))]
			past[f.Self] = append(past[f.Self], f.sees())
			switch k := r.IntN(40); {
			case k == 0 && len(all) < 6 && !f.formed: // the founder returns with an empty directory and a new id
				i := slices.Index(live, f)
				live[i] = newFounder(c, i+1, object.NodeID(len(all)+1))
				all = append(all, live[i])
			case k < 4:
				f.crash()
			default:
				seen := []Sighting{f.sees()}
				for _, o := range all {
					if told := past[o.Self]; o != f && len(told) > 0 && r.IntN(4) > 0 {
						s := told[len(told)-1-r.IntN(min(2, len(told)))]
						if !slices.Contains(live, o) && r.IntN(2) == 0 {
							s.Alive, s.Up, s.Why = false, false, "dead"
						}
						seen = append(seen, s)
					}
				}
				f.step(seen...)
			}
		}
		hash := uint32(0)
		for _, f := range all {
			if !f.formed {
				continue
			}
			formed++
			if hash != 0 && hash != f.stored.Short {
				t.Fatalf("seed %d: two rings", seed)
			}
			hash = f.stored.Short
		}
	}
	if formed < testseed.Size(1000, 200) {
		t.Errorf("only %d founders formed a ring: the test tests little", formed)
	}
}

func TestCharter(t *testing.T) {
	base := charterOf(nil)
	seen := map[object.Secret]bool{base.Secret(): true}
	for name, change := range map[string]func(*Charter){
		"list": func(c *Charter) { c.Founders = []string{"10.0.0.1:1", "10.0.0.2:1"} },
		"name": func(c *Charter) { c.Name = "other" },
		"key":  func(c *Charter) { c.Key = []byte("key") },
	} {
		c := charterOf(change)
		if seen[c.Secret()] || c.ClusterID() == base.ClusterID() {
			t.Errorf("%s does not matter", name)
		}
		seen[c.Secret()] = true
	}
	h := base.ConfigHash().With(77)
	if h.Ring() != 77 || h.Charter() != base.ConfigHash() || h.replicas() != 3 || h.slots() != 1024 || base.ConfigHash().Difference(h) != "" {
		t.Errorf("hash %x", h)
	}
}
