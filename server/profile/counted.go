package profile

import (
	"bytes"
	"fmt"
	"net/http"
	"runtime"
	"runtime/pprof"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/google/pprof/profile"

	"github.com/rondokv/rondo/internal/stdx"
)

// Sampling of waits: one contention of a mutex in mutexFraction, and one blocking for every blockRateNanos spent blocked.
const (
	mutexFraction  = 5
	blockRateNanos = 10_000
)

// sampler turns the sampling of one kind of wait on and off. Sampling slows every wait, so it is on only during a request.
type sampler struct {
	setRate func(int)
	rate    int
	busy    atomic.Bool
}

// counted serves the profiles that the runtime counts, such as heap and goroutine.
type counted struct{ samplers map[string]*sampler }

func newCounted() counted {
	return counted{map[string]*sampler{
		"mutex": {setRate: func(rate int) { runtime.SetMutexProfileFraction(rate) }, rate: mutexFraction},
		"block": {setRate: runtime.SetBlockProfileRate, rate: blockRateNanos},
	}}
}

func (c counted) serve(r *http.Request) (int, []byte) {
	p := pprof.Lookup(r.PathValue("name"))
	if p == nil {
		return http.StatusNotFound, []byte("no such profile; /debug/pprof/ lists the profiles\n")
	}
	debug, _ := strconv.Atoi(r.FormValue("debug")) // 0 is the default
	span, timed := requestedSpan(r)
	switch {
	case timed && debug == 0:
		return c.serveGrowth(r, p, span)
	case r.FormValue("seconds") != "":
		return http.StatusBadRequest, []byte("seconds must be a positive number, and cannot be combined with debug\n")
	}
	if collect, _ := strconv.Atoi(r.FormValue("gc")); collect > 0 {
		runtime.GC()
	}
	var out bytes.Buffer
	if err := p.WriteTo(&out, debug); err != nil {
		return failure(err)
	}
	return http.StatusOK, out.Bytes()
}

// serveGrowth returns the change of a profile during a span of time.
func (c counted) serveGrowth(r *http.Request, p *pprof.Profile, span time.Duration) (int, []byte) {
	if s := c.samplers[p.Name()]; s != nil {
		if !s.busy.CompareAndSwap(false, true) {
			return http.StatusConflict, fmt.Appendf(nil, "the %s profile is being taken already\n", p.Name())
		}
		defer s.busy.Store(false)
		s.setRate(s.rate)
		defer s.setRate(0)
	}
	before, err := snapshot(p)
	if err != nil {
		return failure(err)
	}
	_ = stdx.Sleep(r.Context(), span) // a client that closes its side of the connection ends the profile early
	after, err := snapshot(p)
	if err != nil {
		return failure(err)
	}
	before.Scale(-1)
	growth, err := profile.Merge([]*profile.Profile{after, before})
	if err != nil {
		return failure(err)
	}
	growth.DurationNanos = after.TimeNanos - before.TimeNanos
	var out bytes.Buffer
	if err := growth.Write(&out); err != nil {
		return failure(err)
	}
	return http.StatusOK, out.Bytes()
}

func snapshot(p *pprof.Profile) (*profile.Profile, error) {
	var raw bytes.Buffer
	if err := p.WriteTo(&raw, 0); err != nil {
		return nil, err
	}
	return profile.Parse(&raw)
}
