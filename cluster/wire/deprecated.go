package wire

// ForOlderPeer returns m without limits, receipts and the fields of registers; nil if m needs them. It does not change m.
//
// Deprecated: Every peer that gets a link reads these fields. Send m itself.
func ForOlderPeer(m Message) Message {
	switch m := m.(type) {
	case *Read:
		older := *m
		older.Guard, older.Ballot = GuardNone, Ballot{}
		return &older
	case *Write:
		older := *m
		older.Receipt, older.Commit, older.Guarded = nil, nil, false
		return &older
	case *Forward:
		if m.Register {
			return nil
		}
		older := *m
		older.Limit, older.Origin = 0, Origin{}
		return &older
	case *Prepare, *Promise, *Accept, *Accepted, *Remind:
		return nil
	}
	return m
}
