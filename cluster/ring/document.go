package ring

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

const (
	// DocumentVersion is the version of the documents that this package writes and reads.
	DocumentVersion = 2
	// MaxDocument bounds an encoded document, in bytes.
	MaxDocument = 4 << 20
	// MaxVoters bounds the voters of an epoch.
	MaxVoters = 7
	// MaxText bounds names and addresses, in bytes.
	MaxText = 255
	// MaxRules bounds the keyspace rules, in bytes.
	MaxRules = 1 << 20
)

// ErrDocument reports bytes that are no document, or one that contradicts itself.
var ErrDocument = errors.New("ring: bad document")

// Hash names a document for ever.
type Hash [32]byte

// String is the hash in hex.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// MarshalText returns the hash in hex.
func (h Hash) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText reads what MarshalText made.
func (h *Hash) UnmarshalText(b []byte) error {
	if len(b) != hex.EncodedLen(len(h)) {
		return fmt.Errorf("%w: a hash of %d bytes", ErrDocument, len(b))
	}
	if _, err := hex.Decode(h[:], b); err != nil {
		return fmt.Errorf("%w: %w", ErrDocument, err)
	}
	return nil
}

// Member is the entry of a node in a document.
type Member struct {
	Node
	// Leaving: the node owns nothing any more, and is removed once it stores nothing.
	Leaving bool `json:"leaving,omitempty"`
	// The last known addresses, used until gossip has heard of the node. The hash does not cover them.
	Client  string `json:"client,omitempty"`
	Forward string `json:"forward,omitempty"`
	Peer    string `json:"peer,omitempty"`
	Gossip  string `json:"gossip,omitempty"`
}

// Target is a member as it will be once the plan is carried out.
type Target struct {
	Node
	Leaving bool `json:"leaving,omitempty"`
}

// PlanNote is the plan that a document carries out.
type PlanNote struct {
	By         string         `json:"by,omitempty"` // name of the operator who staged it, for people
	Changes    []Change       `json:"changes"`
	AcceptLoss bool           `json:"accept_loss,omitempty"`
	Target     []Target       `json:"target"` // the members after the plan
	Replicas   int            `json:"replicas"`
	PerDC      map[string]int `json:"replicas_by_dc,omitempty"`
	Moves      int            `json:"moves"` // vnodes
	Bound      int            `json:"bound"` // the least that any plan for this target could move

	Peers   int      `json:"peers,omitempty"` // after the plan
	Circles []Circle `json:"circles,omitempty"`
}

// Document is all that the members must agree on in one epoch. It is immutable: later documents share its slices.
type Document struct {
	Version  int             `json:"version"`
	Cluster  string          `json:"cluster"` // hex id of the lineage
	Name     string          `json:"name"`
	Founders []string        `json:"founders,omitempty"`
	Epoch    Epoch           `json:"epoch"`
	Parent   Hash            `json:"parent"` // hash of the previous document; zero in the first
	Replicas int             `json:"replicas"`
	PerDC    map[string]int  `json:"replicas_by_dc,omitempty"` // N by datacenter; Replicas is their sum. Empty: one N
	Slots    int             `json:"slots_per_partition"`
	Members  []Member        `json:"members"` // by id
	Voters   []NodeID        `json:"voters"`  // ascending; they decide on the next document
	Stage    Stage           `json:"stage"`
	Loading  bool            `json:"loading,omitempty"` // the first epoch of stage Copying, in which the pending lists do not count yet
	Lists    [][]uint16      `json:"lists"`             // by partition, indexes into Members: the old ones until the plan is done
	Moving   []Partition     `json:"moving,omitempty"`  // ascending: those with a pending list
	Pending  [][]uint16      `json:"pending,omitempty"` // their new lists
	Since    Epochs          `json:"since"`             // by partition: when its lists or stage last changed
	Plan     *PlanNote       `json:"plan,omitempty"`
	Rules    json.RawMessage `json:"rules,omitempty"` // keyspace rules, which this package does not read

	Nearest bool `json:"nearest_fallbacks,omitempty"` // the FallbackRule is NearestFallbacks

	Peers   int      `json:"peers,omitempty"`   // Options.Peers
	Circles []Circle `json:"circles,omitempty"` // of Lists
}

// Founding is what the first document is made from.
type Founding struct {
	Cluster  string // hex id
	Name     string
	Founders []string
	Replicas int            // N; ignored when PerDC is given
	PerDC    map[string]int // N by datacenter
	Slots    int            // per partition; 0: the default
	Members  []Member       // in any order
	Rules    json.RawMessage
	Peers    int // Options.Peers
}

// Epochs holds one epoch for each partition. It is encoded as runs, [count, epoch, count, epoch, ...], since few plans move
// everything.
type Epochs []Epoch

// MarshalJSON encodes the runs.
func (e Epochs) MarshalJSON() ([]byte, error) {
	runs := make([]uint64, 0, 16)
	for i, x := range e {
		if i == 0 || x != e[i-1] {
			runs = append(runs, 0, uint64(x))
		}
		runs[len(runs)-2]++
	}
	return json.Marshal(runs)
}

// UnmarshalJSON decodes the runs, of Slots entries at most.
func (e *Epochs) UnmarshalJSON(b []byte) error {
	var runs []uint64
	if err := json.Unmarshal(b, &runs); err != nil {
		return fmt.Errorf("%w: epochs: %w", ErrDocument, err)
	}
	if len(runs)%2 != 0 {
		return fmt.Errorf("%w: epochs: half a run", ErrDocument)
	}
	*e = (*e)[:0]
	for i := 0; i < len(runs); i += 2 {
		if n := runs[i]; n == 0 || n > uint64(Slots-len(*e)) || i > 0 && runs[i+1] == runs[i-1] {
			return fmt.Errorf("%w: epochs: a run of %d", ErrDocument, n)
		}
		*e = append(*e, slices.Repeat([]Epoch{Epoch(runs[i+1])}, int(runs[i]))...)
	}
	return nil
}

// elect returns the voters: as many members as MaxVoters allows, and an odd number, since one more would only raise the majority.
// Present voters stay if possible. New ones come from the datacenters, then racks, with the fewest voters; removed ones from
// those with the most. Leaving members are not elected.
func elect(were []NodeID, members []Member) []NodeID {
	var in, out []*Member
	for i := range members {
		m := &members[i]
		switch {
		case m.Leaving:
		case slices.Contains(were, m.ID):
			in = append(in, m)
		default:
			out = append(out, m)
		}
	}
	want := min(MaxVoters, len(in)+len(out))
	want -= b2i(want > 0 && want%2 == 0)
	for len(in) < want {
		k := pick(in, out, func(a, b int) bool { return a < b })
		in, out = append(in, out[k]), slices.Delete(out, k, k+1)
	}
	for len(in) > want {
		// Among equal members the one with the greatest id is removed.
		slices.Reverse(in)
		k := pick(in, in, func(a, b int) bool { return a > b })
		in = slices.Delete(in, k, k+1)
		slices.SortFunc(in, func(a, b *Member) int { return cmp.Compare(a.ID, b.ID) })
	}
	ids := make([]NodeID, len(in))
	for k, m := range in {
		ids[k] = m.ID
	}
	slices.Sort(ids)
	return ids
}

// pick returns the index of the member whose datacenter, then rack, has the best number of voters; among equals the first. A node
// without a rack is a rack of its own.
func pick(in, whom []*Member, better func(a, b int) bool) int {
	best, bestDC, bestRack := -1, 0, 0
	for k, m := range whom {
		dc, rack := 0, 0
		for _, x := range in {
			if x.DC == m.DC {
				dc++
				rack += b2i(x.Rack == m.Rack && m.Rack != "" || x.ID == m.ID)
			}
		}
		if best < 0 || better(dc, bestDC) || dc == bestDC && better(rack, bestRack) {
			best, bestDC, bestRack = k, dc, rack
		}
	}
	return best
}
