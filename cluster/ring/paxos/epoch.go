package paxos

// Place says whether a register is before, at, or after the one that a node has open.
type Place uint8

// The places.
const (
	// Here: the register that the node has open, after the last epoch that it knows decided.
	Here Place = iota
	// Past: the epoch is decided and the node knows it. It answers Tell, or Refuse when it has not kept the document.
	Past
	// Future: epochs were decided that the node does not know. It answers Refuse, fetches documents from the sender and takes no
	// part until it has them, since it does not know the voters.
	Future
)

// Judge returns the place of the register of an epoch, for a node that knows the documents up to epoch known.
func Judge(known, epoch uint64) Place {
	switch {
	case epoch <= known:
		return Past
	case epoch == known+1:
		return Here
	}
	return Future
}

// Tell makes the answer to a request for a decided register: its value. parent is the hash of the document before it. It returns
// false if m is no request, or names another parent and so belongs to another lineage.
func Tell(m Message, parent Hash, value []byte) (Message, bool) {
	if m.Kind != Prepare && m.Kind != Accept || m.Parent != parent || len(value) == 0 {
		return Message{}, false
	}
	return Message{Kind: Decided, Epoch: m.Epoch, Parent: m.Parent, From: m.To, To: m.From, Value: value}, true
}

// Refuse makes the answer of a node that is at another register than m, and knows the documents up to epoch known. It returns
// false if m is no request, or is for the register that this node is at.
func Refuse(m Message, known uint64) (Message, bool) {
	if m.Kind != Prepare && m.Kind != Accept || Judge(known, m.Epoch) == Here {
		return Message{}, false
	}
	return Message{Kind: Elsewhere, Epoch: m.Epoch, Parent: m.Parent, From: m.To, To: m.From, Ballot: m.Ballot, Known: known}, true
}
