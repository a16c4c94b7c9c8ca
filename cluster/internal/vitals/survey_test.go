package vitals

import (
	"testing"

	"github.com/rondokv/rondo/internal/sickness"
)

func TestVitalsWithAndWithoutTheTier(t *testing.T) {
	const oldBytes = 25 // of release 0.4
	want := sickness.Vitals{Full: true, Sync: 1, Log: 2, Lag: 3, Tier: sickness.TierDown}
	body := appendVitals(nil, want)
	if got, ok := parseVitals(body); !ok || got != want {
		t.Errorf("got %+v, %v", got, ok)
	}
	want.Tier = sickness.TierUnknown
	if got, ok := parseVitals(body[:oldBytes]); !ok || got != want {
		t.Errorf("from release 0.4: got %+v, %v", got, ok)
	}
}
