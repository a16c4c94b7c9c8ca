package peer

import (
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
)

// forOlder returns m as a peer with fewer abilities can read it: it asks for all elements of a key instead of their number, or of some runs of
// them. It returns nil if the peer cannot read the message in any form.
func forOlder(m wire.Message, able abilities) wire.Message {
	if _, notice := m.(*wire.Notice); notice && able&ableNotices == 0 {
		return nil
	}
	if able&ableReceipts == 0 {
		m = withoutReceipt(m)
	}
	r, ok := m.(*wire.Read)
	counts, runs, scores, rest := able&ableCounts == 0, able&ableRuns == 0, able&ableScores == 0, able&ableRest == 0
	unknown := func(k *wire.KeyRead) bool {
		return counts && k.Count || runs && len(k.Runs) > 0 || scores && slices.ContainsFunc(k.Runs, wire.Run.ByScore) ||
			able&ableBare == 0 && k.Bare()
	}
	few := ok && r.Few && able&ableFew == 0
	if !ok || !few && !slices.ContainsFunc(r.Keys, func(k wire.KeyRead) bool { return unknown(&k) || rest && k.Rest != 0 }) {
		return m
	}
	older := *r
	older.Few = r.Few && !few
	older.Keys = slices.Clone(r.Keys)
	for i := range older.Keys {
		k := &older.Keys[i]
		if rest && k.Rest != 0 {
			k.Rest, k.Elements = 0, nil
		}
		if unknown(k) {
			k.Whole, k.Count, k.Runs = true, k.Count && !counts, nil
		}
	}
	return &older
}
