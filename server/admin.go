package server

import (
	"errors"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/rondokv/rondo/internal/machine/profile"
)

// newAdminServer returns the HTTP server for people and programs that watch the node: /metrics, /healthz and /readyz. On loopback
// it also serves Go's profiles.
func (s *Server) newAdminServer() (*http.Server, error) {
	registry := prometheus.NewRegistry()
	for _, c := range append([]prometheus.Collector{s.info}, s.opt.Collectors...) {
		if err := registry.Register(c); err != nil {
			return nil, err
		}
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { say(w, http.StatusOK, "ok") })
	mux.HandleFunc("GET /readyz", s.ready)
	if !s.opt.NoProfiles && isLoopback(s.opt.Admin.Addr()) {
		// Profiles contain keys, and taking one can pause the process. So they are only for users of this machine.
		mux.Handle("/debug/pprof/", profile.Handler())
	}
	if s.opt.AdminRoutes != nil {
		s.opt.AdminRoutes(mux)
	}
	var pages http.Handler = mux
	if s.opt.AdminGuard != nil {
		pages = s.opt.AdminGuard(mux)
	}
	return &http.Server{
		Handler:           pages,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       10 * time.Second,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    64 << 10,
	}, nil
}

func (s *Server) serveAdmin() {
	if err := s.http.Serve(s.opt.Admin); !errors.Is(err, http.ErrServerClosed) {
		s.log.Error("admin server stopped", "address", s.opt.Admin.Addr().String(), "err", err)
	}
}

// ready tells whether clients should be sent to this node.
func (s *Server) ready(w http.ResponseWriter, _ *http.Request) {
	switch {
	case s.conns.Stopping():
		say(w, http.StatusServiceUnavailable, "shutting down")
		return
	case s.opt.Writable != nil:
		if err := s.opt.Writable(); err != nil {
			say(w, http.StatusServiceUnavailable, err.Error())
			return
		}
	}
	say(w, http.StatusOK, "ready")
}

func say(w http.ResponseWriter, code int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(code)
	_, _ = w.Write([]byte(text + "\n")) // an error means that the client has gone
}
