package server

import (
	"net/http"
	"net/http/pprof"
	"runtime"
	"sync/atomic"
)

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
					say(w, http.StatusConflict, "the "+name+" profile is being taken already")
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
