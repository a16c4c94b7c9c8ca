package hlc

import (
	"errors"
	"runtime"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// write issues readings for a while, as a node under load.
func write(t *testing.T, m *machine, c *Clock, lasts time.Duration) (last object.HLC) {
	t.Helper()
	for range lasts / (10 * time.Millisecond) {
		m.pass(10 * time.Millisecond)
		last = issue(t, c, 1)
		if err := c.MakeRoom(Low); err != nil {
			t.Fatal(err)
		}
	}
	return last
}

// A process that was killed leaves the machine's uptime: the next one's clock begins at the present, above all that was issued.
func TestKilledProcessLeavesNoLead(t *testing.T) {
	m := newMachine()
	m.boots = 1
	var last object.HLC
	for life := range 20 {
		c := m.boot(0)
		first := issue(t, c, 1)
		if first <= last {
			t.Fatalf("life %d: %v after %v", life, first, last)
		}
		if ahead := first.Millis() - m.at(0).Millis(); ahead > slack+2*uptimeStep.Milliseconds()+1 {
			t.Fatalf("life %d begins %d ms ahead", life, ahead)
		}
		last = write(t, m, c, 50*time.Millisecond)
		if life%2 > 0 {
			last = write(t, m, c, 3*time.Second)
		}
		m.elapsed = 0
	}
	if m.raised > 50 {
		t.Errorf("the ceiling was raised %d times", m.raised)
	}
}

// What tells nothing of the time since the last life leaves the fixed ceiling to go on from.
func TestMovingCeilingThatSaysNothing(t *testing.T) {
	for name, change := range map[string]func(*machine){
		"the machine was started again":  func(m *machine) { m.boots++ },
		"its uptime is less":             func(m *machine) { m.up = 0 },
		"nothing was kept":               func(m *machine) { m.moving = MovingCeiling{} },
		"another build raised a ceiling": func(m *machine) { m.ceiling++ },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine()
			m.boots, m.up = 1, time.Hour
			write(t, m, m.boot(0), time.Second)
			change(m)
			ceiling := m.ceiling
			if first := issue(t, m.boot(0), 1); first <= ceiling {
				t.Fatalf("%v, below the ceiling %v", first, ceiling)
			}
		})
	}
}

// A peer that is further ahead than the moving ceiling reaches, and a wall clock that jumps, stop the issue until that is durable; and once
// they are mended the next life is back at the present.
func TestMovingCeilingFollows(t *testing.T) {
	for name, lead := range map[string]func(*machine, *Clock) (mend func()){
		"a peer": func(m *machine, c *Clock) func() {
			if err := c.Observe(m.at(time.Second)); err != nil {
				t.Fatal(err)
			}
			return func() {}
		},
		"a wall clock": func(m *machine, c *Clock) func() {
			m.wall += time.Second
			c.Physical()
			return func() { m.wall -= time.Second }
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine()
			m.boots = 1
			c := m.boot(0)
			write(t, m, c, time.Second)
			mend := lead(m, c)
			if first, ok := c.Tick(c.Physical(), 1); ok {
				t.Fatalf("%v was issued above the moving ceiling %+v", first, m.moving)
			}
			last := issue(t, c, 1)
			mend()
			if first := issue(t, m.boot(0), 1); first <= last {
				t.Fatalf("%v after %v", first, last)
			}
			write(t, m, c, 3*time.Second)
			m.elapsed = 0
			if ahead := issue(t, m.boot(0), 1).Millis() - m.at(0).Millis(); ahead > slack*2+uptimeStep.Milliseconds()*2 {
				t.Fatalf("%d ms ahead, three seconds after all was well", ahead)
			}
		})
	}
}

func TestMachineUptime(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux")
	}
	a := MachineUptime()
	if a.Boot == 0 {
		t.Fatal("the boot id is unknown")
	}
	if b := MachineUptime(); b.Boot != a.Boot || b.Since < a.Since || a.Since == 0 {
		t.Errorf("%+v after %+v", b, a)
	}
}

func TestClockNeedsNoDiskSpace(t *testing.T) {
	m := newMachine()
	m.boots = 1
	c := m.boot(0)
	write(t, m, c, time.Second)
	m.noSpace = errors.New("no space")
	write(t, m, c, 3*time.Second)
	if err := c.Observe(m.at(time.Second)); err != nil { // far above the last moving ceiling
		t.Fatal(err)
	}
	last := issue(t, c, 1)
	c = m.boot(0)
	if first := issue(t, c, 1); first <= last {
		t.Fatalf("%v after %v", first, last)
	}
	m.noSpace = nil
	write(t, m, c, 5*time.Second)
	if ahead := issue(t, m.boot(0), 1).Millis() - m.at(0).Millis(); ahead > 2*slack {
		t.Errorf("with disk space again, a kill takes the clock %d ms ahead", ahead)
	}
}
