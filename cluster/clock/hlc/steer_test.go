package hlc

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

func newSteered(alone bool) *machine {
	m := newMachine()
	m.boots, m.steering = 1, &Steering{Alone: func() bool { return alone }}
	return m
}

// newSparing returns a machine that has had many corrections.
func newSparing(alone bool) *machine {
	m := newSteered(alone)
	m.ceiling = FirstSparingEra.At(m.at(-time.Minute).Millis())
	return m
}

// bootConfirmed starts a member whose wall clock a poll has confirmed.
func (m *machine) bootConfirmed() *Clock {
	c := m.boot(0)
	c.Steer(toWall)
	return c
}

func toWall(t Times) (Target, bool) { return Target{Time: t.Wall, Confirmed: true}, true }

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
		r, m := rand.New(rand.NewPCG(seed, 0)), newSteered(true)
		c, last := m.boot(0), object.HLC(0)
		for step := range 60 {
			m.pass(3 * time.Second)
			m.wall += time.Duration(r.IntN(5)-2) * time.Hour
			if step%3 == 0 {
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

// A machine that shares its hardware clock with another system boots two hours ahead, and NTP corrects it.
func TestDailyCorrectionsForTenYears(t *testing.T) {
	m, last := newSteered(true), object.HLC(0)
	for day := range 3653 {
		m.pass(24 * time.Hour)
		m.boots++
		m.wall += 2 * time.Hour
		c := m.boot(0)
		ahead := nextReading(t, c)
		m.wall -= 2 * time.Hour
		right := nextReading(t, c)
		if ahead <= last || right <= ahead || right.UnixMilli() != m.at(0).Millis() {
			t.Fatalf("day %d: %v, %v and %v at %d", day, object.Stamp{HLC: last}, object.Stamp{HLC: ahead}, object.Stamp{HLC: right}, m.at(0).Millis())
		}
		last = right
	}
}

func TestTimeRunsAfterEveryStepBack(t *testing.T) {
	for _, step := range []time.Duration{300 * time.Millisecond, 500 * time.Millisecond, time.Second, 5 * time.Second, 5001 * time.Millisecond, time.Hour} {
		m := newSparing(true)
		c := m.boot(0)
		nextReading(t, c)
		m.wall -= step
		before := nextReading(t, c)
		m.pass(200 * time.Millisecond)
		want := int64(200)
		if step <= 5*time.Second {
			want -= max(step.Milliseconds()/50, 10) // the lead is lost in 10 s
		}
		if passed := nextReading(t, c).Sub(before); passed != want {
			t.Errorf("%v back: %d of 200 ms have passed", step, passed)
		}
		m.pass(10 * time.Second)
		if now := c.Read(); now.UnixMilli() != m.at(0).Millis() || (now.Era() > FirstSparingEra) != (step > 5*time.Second) {
			t.Errorf("%v back: era %d, %d ms ahead", step, now.Era(), now.UnixMilli()-m.at(0).Millis())
		}
	}
}

func TestFrequentSmallStepsUseFewEras(t *testing.T) {
	m := newSteered(true)
	c := m.boot(0)
	for range 5000 {
		m.wall -= 3 * time.Second
		nextReading(t, c)
		m.pass(30 * time.Second)
	}
	if now := c.Read(); now != FirstSparingEra.At(m.at(0).Millis()) {
		t.Errorf("era %d, %d ms ahead", now.Era(), now.UnixMilli()-m.at(0).Millis())
	}
}

// Peers would refuse the readings of a member that kept a lead of seconds by itself.
func TestMemberKeepsOnlyALeadThatItsPeersShare(t *testing.T) {
	for shared, era := range map[int64]object.Era{0: 1, 2400: 1, 2500: 0, 3000: 0} {
		m := newSparing(false)
		c := m.bootConfirmed()
		m.wall -= 3 * time.Second
		c.Steer(func(t Times) (Target, bool) { return Target{Time: t.Wall, Confirmed: true, Lead: shared}, true })
		if got := c.Read().Era(); got != FirstSparingEra+era {
			t.Errorf("the peers lead by %d ms: era %d", shared, got)
		}
	}
}

func TestTimeRunsOnWhereItCannotGoBack(t *testing.T) {
	last, unset := newSteered(true), newSteered(true)
	last.ceiling = object.LastEra.At(last.at(0).Millis())
	for m, step := range map[*machine]time.Duration{last: time.Hour, unset: 50 * 365 * 24 * time.Hour} {
		c := m.boot(0)
		before := nextReading(t, c)
		m.wall -= step
		steered := c.Steer(toWall)
		m.pass(time.Second)
		if passed := nextReading(t, c).Sub(before); steered || passed != 1000 {
			t.Errorf("era %d, %v back: steered = %v, and %d ms have passed", before.Era(), step, steered, passed)
		}
	}
}

func TestHeavyLoadLeavesANarrowEra(t *testing.T) {
	for _, tc := range []struct {
		readings int
		every    time.Duration
		stays    bool
	}{
		{500, time.Millisecond, true}, {50_000, 100 * time.Millisecond, true},
		{600, time.Millisecond, false}, {1 << 18, time.Minute, false}, {1 << 20, time.Minute, false},
	} {
		m := newSteered(true)
		narrow, _ := object.Era(20).ID().Next(true)
		m.ceiling = narrow.At(m.at(0).Millis())
		c := m.boot(0)
		for range 3000 {
			m.pass(tc.every)
			last := issue(t, c, tc.readings) + object.HLC(tc.readings-1)
			if ahead := last.UnixMilli() - m.at(0).Millis(); ahead > maxCarry+1 || m.boot(0).Latest() < last {
				t.Fatalf("%+v: %d ms ahead, or above the ceiling", tc, ahead)
			}
		}
		if now := c.Read(); (now.EraID() == narrow) != tc.stays {
			t.Errorf("%+v: %v", tc, object.Stamp{HLC: now})
		}
	}
}

func TestTransactionSeesOneTimeInANarrowEra(t *testing.T) {
	m := newSteered(false)
	narrow, _ := object.Era(20).ID().Next(true)
	m.ceiling = narrow.At(m.at(0).Millis())
	c := m.bootConfirmed()
	if err := c.Observe(narrow.At(m.at(900 * time.Millisecond).Millis())); err != nil { // a peer's lead is no reason to leave the era
		t.Fatal(err)
	}
	for range 100 {
		if first := issue(t, c, 100); first.EndOfMilli() < first+99 || first.EraID() != narrow {
			t.Fatalf("100 readings from %v on", object.Stamp{HLC: first})
		}
	}
}

func TestStandaloneNodeTakesNoConfirmationIntoACluster(t *testing.T) {
	m := newSteered(true)
	nextReading(t, m.boot(0))
	m.steering = newSteered(false).steering
	if m.boot(0).Confirmed() {
		t.Error("its own clock counts as a majority")
	}
}

func TestNewMemberShowsNoPeerItsClock(t *testing.T) {
	if now := newSteered(false).boot(0).Times(); now.Read != firstMemberTime || now.Confirmed {
		t.Errorf("it starts with %+v", now)
	}
}

func TestConfirmationOutlivesTheProcessButNotTheMachine(t *testing.T) {
	for _, confirmed := range []bool{false, true} {
		m := newSteered(false)
		c := m.boot(0)
		c.Steer(func(t Times) (Target, bool) { return Target{Time: t.Wall, Confirmed: confirmed}, true })
		nextReading(t, c)
		restarted := m.boot(0).Confirmed()
		m.wall -= 4 * time.Second
		restarted = restarted && m.boot(0).Confirmed()
		m.wall += 4*time.Second + time.Hour // as when a virtual machine has stood still
		stepped := m.boot(0).Confirmed()
		m.wall -= time.Hour
		m.boots++
		if rebooted := m.boot(0).Confirmed(); restarted != confirmed || stepped || rebooted {
			t.Errorf("confirmed: %t at first, %t after a restart, %t after a step, %t after a reboot", confirmed, restarted, stepped, rebooted)
		}
	}
}

// The start takes the present from the ceiling, which a peer's reading has raised.
func TestLeadOfAPeerIsNotConfirmedByARestart(t *testing.T) {
	m := newSteered(false)
	c := m.bootConfirmed()
	if err := c.Observe(m.at(4 * time.Second)); err != nil {
		t.Fatal(err)
	}
	nextReading(t, c)
	if now := m.boot(0).Times(); now.Confirmed {
		t.Errorf("it goes on with %+v", now)
	}
}

func TestMovingCeilingOfFormat13(t *testing.T) {
	m := newSteered(false)
	now := object.Era(3).At(m.at(0).Millis())
	stored := MovingCeiling{Boot: 1, Present: now.Millis(), Reach: slack, Least: now.Millis(), Ceiling: now.Add(Ahead.Milliseconds())}
	m.moving, m.ceiling = ParseMovingCeiling(stored.Append(nil)[:movingLen]), stored.Ceiling
	if lead := m.boot(0).Read().Sub(now); lead < slack || lead > 2*slack {
		t.Errorf("the clock goes on %d ms ahead", lead)
	}
}

func TestStartWaitsForTheCeiling(t *testing.T) {
	for down, want := range map[time.Duration]time.Duration{500 * time.Millisecond: 1500 * time.Millisecond, time.Minute: 0} {
		m := newSteered(true)
		nextReading(t, m.boot(0))
		m.boots++
		m.pass(down)
		if got := m.boot(0).StartDelay(); got != want {
			t.Errorf("after a power failure of %v: %v", down, got)
		}
	}
}

func TestMemberFollowsOnlyReadingsThatItCanCheck(t *testing.T) {
	for name, tc := range map[string]struct {
		wall, peer time.Duration
		era        object.Era
		starting   bool
		accepted   bool
	}{
		"only this clock steps":       {wall: time.Hour, accepted: true},
		"only the peer is ahead":      {peer: time.Hour},
		"two clocks are ahead":        {wall: time.Hour, peer: time.Hour},
		"the peer has recovered":      {wall: time.Hour, era: 3, accepted: true},
		"the peer steps back":         {peer: -time.Second, era: 1},
		"a later era that is ahead":   {peer: time.Hour, era: 1},
		"a start with the same clock": {starting: true, accepted: true},
		"a start with a slow clock":   {starting: true, wall: -time.Hour},
	} {
		m := newSteered(false)
		c := m.boot(0)
		if !tc.starting {
			c.Steer(toWall)
		}
		want, reading := c.Physical(), tc.era.At(m.at(tc.peer).Millis())
		if m.wall += tc.wall; tc.accepted {
			want = reading
		}
		checked, observed := c.Check(reading), c.Observe(reading)
		if (checked == nil) != tc.accepted || (observed == nil) != tc.accepted || c.Physical() != want || c.Confirmed() == tc.starting {
			t.Errorf("%s: %v, %v; the present is off by %d ms", name, checked, observed, c.Physical().Sub(want))
		}
	}
}
