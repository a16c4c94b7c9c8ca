package bench

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/bench/load"
)

func TestSteadyOptionsRefuse(t *testing.T) {
	for want, spoil := range map[string]func(*SteadyOptions){
		"large or join":   func(o *SteadyOptions) { o.Run = "huge" },
		"scale is 0":      func(o *SteadyOptions) { o.Scale = 0 },
		"rates is":        func(o *SteadyOptions) { o.Rates = []int{1000, 0} },
		"128mb":           func(o *SteadyOptions) { o.Memory = 512 },
		"no-such-kvrocks": func(o *SteadyOptions) { o.Kvrocks = "no-such-kvrocks" },
	} {
		o := DefaultSteadyOptions()
		o.Rondo = os.Args[0]
		spoil(&o)
		if err := o.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestSteadyMix(t *testing.T) {
	o, pool := Options{Keys: 1000, ValueSize: 100}, load.NewPool(load.Options{ValueMax: 100})
	for _, step := range []SteadyStep{SteadyZipfian, SteadyUniform, SteadySet} {
		m, uses, sets, hottest := newSteadyMix(step, o, pool, 1), map[int64]int{}, 0, 0
		for range 1000 {
			request, tag := m.Append(nil)
			if key := bytes.Fields(request)[4]; slotOfTag(tag) != keySlot(key) {
				t.Fatalf("%s is routed to slot %d", key, slotOfTag(tag))
			}
			uses[tag]++
			hottest = max(hottest, uses[tag])
			if tag >= 0 {
				continue
			}
			sets++
			value := request[bytes.Index(request, []byte("$100\r\n")):]
			right := m.Expects(^tag, value)
			value[len(value)-3] ^= 1
			if !right || m.Expects(^tag, value) {
				t.Fatalf("a GET of key %d does not expect exactly the value that was set", ^tag)
			}
		}
		if sets < 450 || (sets > 550) != (step == SteadySet) || (hottest > 30) != (step == SteadyZipfian) {
			t.Errorf("%s: %d SETs in 1000 requests, and %d equal requests", step, sets, hottest)
		}
	}
}
