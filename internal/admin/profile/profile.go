package profile

import (
	"net/http"
	"net/http/pprof"
	"runtime"
	"sync/atomic"
)

// Handler serves the pages below /debug/pprof/.
func Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	routeWaitProfiles(mux)
	return mux
}

// Sampling of waits: one contention of a mutex in mutexFraction, and one blocking for every blockRateNanos spent blocked.
const (
	mutexFraction  = 5
	blockRateNanos = 10_000
)

// routeWaitProfiles serves the mutex and the block profile. Sampling slows every wait, so it is on only while a request with
// ?seconds= lasts.
func routeWaitProfiles(mux *http.ServeMux) {
	route := func(name string, setRate func(int), rate int) {
		var busy atomic.Bool
		mux.HandleFunc("/debug/pprof/"+name, func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("seconds") != "" {
				if busy.Swap(true) {
					http.Error(w, "the "+name+" profile is being taken already", http.StatusConflict)
					return
				}
				defer busy.Store(false)
				setRate(rate)
				defer setRate(0)
			}
			pprof.Handler(name).ServeHTTP(w, r)
		})
	}
	route("mutex", func(rate int) { runtime.SetMutexProfileFraction(rate) }, mutexFraction)
	route("block", runtime.SetBlockProfileRate, blockRateNanos)
}
