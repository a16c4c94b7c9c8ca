package route

// Reason is why an operation leaves its path. The operation has stored nothing by then.
type Reason uint8

const (
	// Locked says that a transaction has locked a key of the operation, or has an open entry for the key.
	Locked Reason = iota
	// ReplicasDiffer says that a read of several keys has found different rows. They may be a part of a transaction.
	ReplicasDiffer
	// Unlocked says that a write below QUORUM has waited for its key, and that only such writes wait for the key.
	Unlocked
	// NoMajority says that a write below QUORUM waits for its key, and that the register has lost its majority.
	NoMajority
	// LevelRaised says that the operation has met a string that is stored as pages, and so needs a majority.
	LevelRaised
	// FurtherSlot says that a script has touched a key of another slot.
	FurtherSlot
	// HotKeys says that transactions of several nodes have taken the locks of the operation's keys from each other.
	HotKeys
	// Declined says that the home has not run the operation, and never will.
	Declined
	// RingChanged says that the node has become standalone or has joined a cluster, or that the number of replicas has changed.
	RingChanged
)

// After returns the path on which an operation goes on. It is the only function that changes a path. A reason that does not concern
// the path leaves it unchanged. If the result is Unchosen, the caller asks Choose again.
func (p Path) After(why Reason) Path {
	type change struct {
		from Path
		why  Reason
	}
	switch (change{p, why}) {
	case change{Quorum, Locked}, change{Quorum, ReplicasDiffer}:
		return Register
	case change{Register, Unlocked}, change{Register, NoMajority}:
		return Quorum
	case change{Local, FurtherSlot}, change{TwoPhase, RingChanged}:
		return Joint
	case change{Quorum, FurtherSlot}, change{Register, FurtherSlot}, change{Joint, RingChanged}, change{AtHome, Declined}:
		return TwoPhase
	case change{TwoPhase, HotKeys}:
		return AtHome
	case change{Local, RingChanged}, change{Quorum, RingChanged}, change{Quorum, LevelRaised}:
		return Unchosen
	}
	return p
}
