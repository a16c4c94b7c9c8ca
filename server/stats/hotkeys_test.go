package stats

import (
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"
)

// hotRun feeds a HotKeys as a server does.
type hotRun struct {
	HotKeys
	now     int64
	random  *rand.Rand
	samples int
}

func newHotRun() *hotRun {
	r := &hotRun{random: rand.New(rand.NewPCG(1, 2))}
	r.Top(0, 1)
	return r
}

// second runs n commands in one second.
func (r *hotRun) second(n int, key func(i int) string) {
	r.samples = 0
	for i := range n {
		if every := r.Every(); every > 0 && r.random.Int64N(every) == 0 {
			r.Add(0, []byte(key(i)), i%20 == 0, every)
			r.samples++
		}
	}
	r.now += int64(time.Second)
	r.Tick(r.now)
}

func near(got, want float64) bool { return math.Abs(got-want) <= 0.2*want }

func TestHotKeysAmongManyColdKeys(t *testing.T) {
	r := newHotRun()
	mix := func(hot string) func(int) string {
		return func(i int) string {
			switch {
			case i%10 == 0:
				return hot
			case i%50 == 1:
				return "warm"
			}
			return strconv.Itoa(r.random.IntN(1_000_000))
		}
	}
	for second := range 5 {
		if r.second(200_000, mix("hot")); r.samples > 10*hotSamples || second > 0 && r.samples > 2*hotSamples {
			t.Errorf("second %d took %d samples", second, r.samples)
		}
	}
	top := r.Top(r.now, 10)
	if len(top) != 2 || string(top[0].Name) != "hot" || !near(top[0].PerSecond, 20_000) || !near(top[0].WritesPerSecond, 10_000) || !near(top[1].PerSecond, 4000) {
		t.Fatalf("%+v", top)
	}
	for range 15 {
		r.second(200_000, mix("next"))
	}
	if top = r.Top(r.now, 1); len(top) != 1 || string(top[0].Name) != "next" || !near(top[0].PerSecond, 20_000) {
		t.Errorf("after the load has moved: %+v", top)
	}
}

func TestHotKeysEndWhenNobodyAsks(t *testing.T) {
	var idle HotKeys
	if idle.Add(0, []byte("k"), false, 1); idle.Every() != 0 || idle.table != nil {
		t.Error("sampling is on before anybody has asked")
	}
	r := newHotRun()
	for second := range 91 {
		if on := r.Every() > 0 && r.table != nil; on != (second < 90) {
			t.Fatalf("second %d: sampling is on: %v", second, on)
		}
		if second == 30 {
			if top := r.Top(r.now, 1); len(top) != 1 || math.Abs(top[0].PerSecond-2) > 1e-6 {
				t.Errorf("a light load is not counted exactly: %+v", top)
			}
		}
		r.second(2, func(int) string { return "k" })
	}
}

func TestHotKeysDistinguishLongNames(t *testing.T) {
	r, long := newHotRun(), strings.Repeat("x", HotKeyBytes)
	r.Add(0, []byte("one command is not hot"), false, 1)
	r.second(30, func(i int) string { return long + strconv.Itoa(min(i%3, 1)) })
	top := r.Top(r.now, 10)
	if len(top) != 2 || string(top[0].Name) != long || top[0].Length != HotKeyBytes+1 || top[0].Sum == top[1].Sum || !near(top[0].PerSecond, 20) {
		t.Errorf("%+v", top)
	}
}
