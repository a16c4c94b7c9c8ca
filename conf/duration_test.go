package conf

import (
	"testing"
	"time"
)

// Another form would make the unchanged rule of a file look like an edit.
func TestLifetimeOfACacheIsKeptAsAGoDuration(t *testing.T) {
	for text, want := range map[string]string{"90m": "90m", "1.5s": "1.5s", "2w": "336h", "1d12h": "36h"} {
		rules, err := parseKeyspaces(`[{prefix: "c:", cache: ` + text + `}]`)
		lifetime, _ := time.ParseDuration(want)
		if err != nil || rules[0].Cache != want || rules[0].Lifetime() != lifetime {
			t.Errorf("%s: %+v, %v; want %s", text, rules, err, want)
		}
	}
}
