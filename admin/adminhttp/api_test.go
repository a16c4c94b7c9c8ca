package adminhttp

import (
	"testing"

	"github.com/rondokv/rondo/cluster/ring/epoch"
)

// Refusals do not contain names of packages.
func TestRefusalReason(t *testing.T) {
	for text, want := range map[string]string{
		"ring: bad change: node abcdef0123456789 is alive: it can leave, with its data": "node abcdef0123456789 is alive: it can leave, with its data",
		"survivors do not answer: abcdef0123456789":                                     "survivors do not answer: abcdef0123456789",
		"ring: the last node cannot go":                                                 "the last node cannot go",
	} {
		if got := refusalReason(epoch.Outcome{Code: epoch.CodeRefused, Text: text}); got != want {
			t.Errorf("%q: %q", text, got)
		}
	}
	if got := refusalReason(epoch.Outcome{Code: epoch.CodeLoss, Text: "ring: data may be lost: a majority"}); got != "a majority" {
		t.Errorf("%q", got)
	}
}
