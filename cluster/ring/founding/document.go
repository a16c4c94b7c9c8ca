package founding

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

const storedVersion = 2

// FirstEpoch is the epoch of the ring that founders make.
const FirstEpoch = 1

// Phase says how far a node is with its stored document. The values are on disks: none may change.
type Phase string

// The phases.
const (
	Agreed   Phase = "agreed"   // a founder has voted for the ring and waits for the others
	Admitted Phase = "admitted" // the ring has admitted this node, which does not have all it needs to serve yet
	Formed   Phase = "formed"   // the node serves by this ring
)

// Document is the ring document as a node stores it. With it a restarted node can serve without asking others.
type Document struct {
	*ring.Document
	Phase    Phase
	Register []byte    // Paxos register of the next epoch
	Former   ClusterID // the cluster that this one continues after a recovery or a restore; zero: none
	Restored bool      // it comes from a backup of that cluster
	Short    uint32    // first bits of the document's hash, never 0
}

// storedDocument is the stored form of a Document.
type storedDocument struct {
	Version  int             `json:"version"`
	Phase    Phase           `json:"phase"`
	Former   string          `json:"former,omitempty"`
	Restored bool            `json:"restored,omitempty"`
	Register []byte          `json:"register,omitempty"`
	Document json.RawMessage `json:"document"`
}

// NewDocument wraps a ring document that is not stored yet.
func NewDocument(d *ring.Document) *Document {
	h := d.Hash()
	return &Document{Document: d, Short: max(binary.BigEndian.Uint32(h[:4]), 1)}
}

// Found makes the first ring's document: a pure function of the charter and the members.
func Found(c Charter, members []ring.Member) (*Document, error) {
	return found(c, c.ClusterID(), members)
}

func found(c Charter, id ClusterID, members []ring.Member) (*Document, error) {
	d, err := ring.Found(ring.Founding{
		Cluster: hex.EncodeToString(id[:]), Name: c.Name, Founders: c.Founders, Replicas: c.Replicas, PerDC: c.ByDC, Slots: c.Slots,
		Peers: c.Peers, Members: members,
	})
	if err != nil {
		return nil, err
	}
	return NewDocument(d), nil
}

// Alone makes the first document of a node that was given neither founders nor a ring to join: a ring of one, which others may
// join. Its cluster id is random.
func Alone(c Charter, id ClusterID, member ring.Member) (*Document, error) {
	c.Founders = nil
	d, err := found(c, id, []ring.Member{member})
	if err != nil {
		return nil, err
	}
	d.Phase = Formed
	return d, nil
}

// EncodeStored encodes the document for the store.
func (d *Document) EncodeStored() ([]byte, error) {
	text, err := d.Encode()
	if err != nil {
		return nil, err
	}
	s := storedDocument{Version: storedVersion, Phase: d.Phase, Restored: d.Restored, Register: d.Register, Document: text}
	if d.Former != (ClusterID{}) {
		s.Former = hex.EncodeToString(d.Former[:])
	}
	return json.Marshal(s)
}

// ErrDocument reports a stored ring document that cannot be read.
var ErrDocument = errors.New("the ring in the data directory cannot be read")

// DecodeDocument reads a stored document and checks all of it.
func DecodeDocument(b []byte) (*Document, *ring.Ring, error) {
	var s storedDocument
	if err := json.Unmarshal(b, &s); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrDocument, err)
	}
	if s.Version == 1 {
		return decodeFirst(b)
	}
	if s.Version != storedVersion || s.Phase != Agreed && s.Phase != Admitted && s.Phase != Formed {
		return nil, nil, fmt.Errorf("%w: it has version %d and phase %q, this rondo reads version %d", ErrDocument, s.Version, s.Phase, storedVersion)
	}
	inner, err := ring.DecodeDocument(s.Document)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrDocument, err)
	}
	d := NewDocument(inner)
	d.Phase, d.Restored, d.Register = s.Phase, s.Restored, s.Register
	if s.Former != "" {
		if d.Former, err = ParseClusterID(s.Former); err != nil {
			return nil, nil, err
		}
	}
	return d.checked()
}

func (d *Document) checked() (*Document, *ring.Ring, error) {
	if _, err := d.ClusterID(); err != nil {
		return nil, nil, err
	}
	r, err := d.Ring()
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrDocument, err)
	}
	return d, r, nil
}

// decodeFirst reads format version 1, which only has founders' documents of epoch 1. All members make the same document of it.
func decodeFirst(b []byte) (*Document, *ring.Ring, error) {
	var old struct {
		Formed   bool
		Cluster  string
		Name     string
		Founders []string
		Epoch    uint64
		Replicas int
		Slots    int `json:"slots_per_partition"`
		Members  []ring.Member
		Lists    [][]uint16
	}
	if err := json.Unmarshal(b, &old); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrDocument, err)
	}
	if old.Epoch != FirstEpoch {
		return nil, nil, fmt.Errorf("%w: epoch %d of version 1", ErrDocument, old.Epoch)
	}
	inner, err := ring.Found(ring.Founding{
		Cluster: old.Cluster, Name: old.Name, Founders: old.Founders, Replicas: old.Replicas, Slots: old.Slots, Members: old.Members,
	})
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrDocument, err)
	}
	inner.Lists = old.Lists // the data is where these lists say
	d := NewDocument(inner)
	if d.Phase = Agreed; old.Formed {
		d.Phase = Formed
	}
	return d.checked()
}

// ClusterID returns the id of the cluster.
func (d *Document) ClusterID() (ClusterID, error) { return ParseClusterID(d.Cluster) }

// ParseClusterID reads a cluster id in the form that documents use.
func ParseClusterID(text string) (id ClusterID, err error) {
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != len(id) {
		return id, fmt.Errorf("%w: cluster id %q", ErrDocument, text)
	}
	return ClusterID(b), nil
}

// ConfigHash returns what gossip announces of the document.
func (d *Document) ConfigHash() ConfigHash {
	return Charter{Name: d.Name, Founders: d.Founders, Replicas: d.Replicas, ByDC: d.PerDC, Slots: d.Slots}.ConfigHash().With(d.Short)
}

// Holds returns the entry of a member, nil if the node is no member.
func (d *Document) Holds(id object.NodeID) *ring.Member { return d.Member(ring.NodeID(id)) }
