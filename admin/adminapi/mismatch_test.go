package adminapi

import (
	"strings"
	"testing"
)

func TestAMismatchIsNotBlamedOnTheNetwork(t *testing.T) {
	for _, mismatch := range []Mismatch{MismatchGossipKey, MismatchPeerTLS, MismatchCertificate} {
		p := ringOf(3, 2, 3)
		p.Members[1].Mismatch, p.Members[2].Mismatch = mismatch, mismatch
		h := Judge(p)
		text := strings.Join(h.Reasons, " ") + h.Next
		if h.Verdict != NoQuorum || !strings.Contains(h.Reasons[0], "n2 and n3 are running") || !strings.Contains(h.Reasons[0], string(mismatch)) ||
			strings.Contains(text, "split") || strings.Contains(text, "down") || strings.Contains(h.Next, "Start") {
			t.Errorf("%+v", h)
		}
	}
}
