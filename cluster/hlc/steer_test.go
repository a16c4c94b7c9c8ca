package hlc

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rondokv/rondo/engine/object"
)

func newSteered(alone, upgraded bool) *machine {
	m := newMachine()
	m.boots, m.steering = 1, &Steering{Alone: func() bool { return alone }, MayBeginEra: func() bool { return upgraded }}
	return m
}

func nextReading(t *testing.T, c *Clock) object.HLC {
	t.Helper()
	if err := c.MakeRoom(Margin); err != nil {
		t.Fatal(err)
	}
	h, ok := c.Tick(c.Physical(), 1)
	if !ok {
		t.Fatal("no room after MakeRoom")
	}
	return h
}

func TestStandaloneClockFollowsStepsAcrossRestarts(t *testing.T) {
	for seed := range uint64(200) {
		r, m := rand.New(rand.NewPCG(seed, 0)), newSteered(true, false)
		c, last := m.boot(0), object.HLC(0)
		for step := range 60 {
			m.pass(3 * time.Second)
			m.wall += time.Duration(r.IntN(5)-2) * time.Hour
			if step%freeEras == 0 {
				m.boots += r.Uint64N(2)
				c = m.boot(0)
			}
			h := nextReading(t, c)
			if h <= last || !c.Agree(h.UnixMilli(), m.at(0).Millis()) {
				t.Fatalf("seed %d: reading %d after %d at %d", seed, h.Millis(), last.Millis(), m.at(0).Millis())
			}
			last = h
		}
	}
}

func TestFlappingClockLeavesEras(t *testing.T) {
	m := newSteered(true, false)
	c := m.boot(0)
	for range 7 * 24 * 30 { // a week
		for _, step := range []time.Duration{time.Hour, -time.Hour} {
			m.pass(time.Minute)
			m.wall += step
			nextReading(t, c)
		}
	}
	if now := c.Read(); now.Era() > object.LastEra/2 || now.UnixMilli() != m.at(0).Millis() {
		t.Errorf("era %d, %d ms ahead", now.Era(), now.UnixMilli()-m.at(0).Millis())
	}
}

func TestTimeRunsOnWhereItCannotGoBack(t *testing.T) {
	last, unset := newSteered(true, true), newSteered(true, true)
	last.ceiling = object.LastEra.At(last.at(0).Millis())
	for m, step := range map[*machine]time.Duration{last: time.Hour, newSteered(false, false): time.Hour, unset: 50 * 365 * 24 * time.Hour} {
		c := m.boot(0)
		before := nextReading(t, c)
		m.wall -= step
		set := c.Set(0, func(now Times) (int64, bool) { return now.Wall, true })
		m.pass(time.Second)
		if passed := nextReading(t, c).Millis() - before.Millis(); set || passed != 1000 {
			t.Errorf("era %d, %v back: set = %v, and %d ms have passed", before.Era(), step, set, passed)
		}
	}
}

func TestMemberFollowsOnlyReadingsThatItCanCheck(t *testing.T) {
	for name, tc := range map[string]struct {
		wall, peer time.Duration
		era        object.Era
		accepted   bool
	}{
		"only this clock steps":     {time.Hour, 0, 0, true},
		"only the peer is ahead":    {0, time.Hour, 0, false},
		"both step forward":         {time.Hour, time.Hour, 0, true},
		"the peer has recovered":    {time.Hour, 0, 3, true},
		"both step back":            {-time.Hour, -time.Hour, 1, true},
		"only the peer steps back":  {0, -time.Hour, 1, false},
		"a later era that is ahead": {0, time.Hour, 1, false},
	} {
		m := newSteered(false, true)
		c, want := m.boot(0), m.at(0)
		reading := tc.era.At(m.at(tc.peer).Millis())
		if m.wall += tc.wall; tc.accepted {
			want = reading
		}
		checked, observed := c.Check(reading), c.Observe(reading)
		if (checked == nil) != tc.accepted || (observed == nil) != tc.accepted || c.Physical() != want {
			t.Errorf("%s: %v, %v; the present is off by %d ms", name, checked, observed, c.Physical().Millis()-want.Millis())
		}
	}
}
