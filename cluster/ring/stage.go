package ring

import "fmt"

// Stage is how far a change of the ring is. Values are permanent: append only.
type Stage uint8

const (
	// Stable: nothing moves.
	Stable Stage = iota
	// Copying: writes go to old and new owners, reads to the old ones; new owners copy.
	Copying
	// Reading: writes go to old and new owners, reads to the new ones.
	Reading
)

// String names the stage as operators read it.
func (s Stage) String() string {
	switch s {
	case Stable:
		return "stable"
	case Copying:
		return "copying"
	case Reading:
		return "reading"
	}
	return fmt.Sprintf("stage %d", uint8(s))
}

// MarshalText makes the stage readable in documents.
func (s Stage) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads what MarshalText made.
func (s *Stage) UnmarshalText(b []byte) error {
	for x := Stable; x <= Reading; x++ {
		if x.String() == string(b) {
			*s = x
			return nil
		}
	}
	return fmt.Errorf("%w: stage %.20q", ErrDocument, b)
}

// ChangeKind is what a Change does. Values are permanent: append only.
type ChangeKind uint8

const (
	// Join: Member becomes a member. If it was leaving, it stays.
	Join ChangeKind = iota + 1
	// Leave: ID hands over all that it has and then is no member any more.
	Leave
	// Remove: ID is dead and not waited for.
	Remove
	// Replace: Member takes the places of ID in all lists; ID leaves if it is alive, else it is removed.
	Replace
	// SetReplicas: N becomes Replicas, or by datacenter PerDC.
	SetReplicas
	// SetWeight: ID gets another Weight.
	SetWeight
	// SetDC puts ID in the datacenter Member.DC from the beginning of the plan, even if the plan is aborted.
	SetDC
	// SetRack puts ID in the rack Member.Rack once the plan is done.
	SetRack
	// SetFallbacks applies the rule Fallbacks from the beginning of the plan, even if the plan is aborted.
	SetFallbacks
	// SetPeers changes Options.Peers to Peers once the plan is done.
	SetPeers
)

var changeNames = [...]string{Join: "join", Leave: "leave", Remove: "remove", Replace: "replace", SetReplicas: "replicas", SetWeight: "weight", SetDC: "dc", SetRack: "rack", SetFallbacks: "fallbacks", SetPeers: "peers"}

// String names the kind as operators write it.
func (k ChangeKind) String() string {
	if k == 0 || int(k) >= len(changeNames) {
		return fmt.Sprintf("change %d", uint8(k))
	}
	return changeNames[k]
}

// MarshalText makes the kind readable in documents.
func (k ChangeKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText reads what MarshalText made.
func (k *ChangeKind) UnmarshalText(b []byte) error {
	for x := Join; int(x) < len(changeNames); x++ {
		if changeNames[x] == string(b) {
			*k = x
			return nil
		}
	}
	return fmt.Errorf("%w: change %.20q", ErrDocument, b)
}

// Change is one change of a plan. Its kind decides which fields are used.
type Change struct {
	Kind     ChangeKind     `json:"kind"`
	ID       NodeID         `json:"id,omitempty"`     // Leave, Remove, Replace, SetWeight, SetDC, SetRack
	Member   Member         `json:"member,omitzero"`  // Join, Replace, SetDC, SetRack. Weight 0: that of the replaced node, otherwise 1
	Weight   uint32         `json:"weight,omitempty"` // SetWeight
	Replicas int            `json:"replicas,omitempty"`
	PerDC    map[string]int `json:"replicas_by_dc,omitempty"`

	Fallbacks FallbackRule `json:"fallbacks,omitempty"` // SetFallbacks
	Peers     int          `json:"peers,omitempty"`     // SetPeers
}
