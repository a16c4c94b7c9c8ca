package server

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/profile"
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
	mux.Handle("GET /metrics", s.metricsHandler(registry))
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

// metricsHandler serves all metrics, except that those with the label user need Options.ShowsUsers.
func (s *Server) metricsHandler(registry *prometheus.Registry) http.HandlerFunc {
	options := promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}
	withoutUsers := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := registry.Gather()
		return slices.DeleteFunc(families, namesUsers), err
	})
	all, public := promhttp.HandlerFor(registry, options), promhttp.HandlerFor(withoutUsers, options)
	return func(w http.ResponseWriter, r *http.Request) {
		if s.opt.ShowsUsers != nil && s.opt.ShowsUsers(r) {
			all.ServeHTTP(w, r)
		} else {
			public.ServeHTTP(w, r)
		}
	}
}

func namesUsers(family *dto.MetricFamily) bool {
	return slices.ContainsFunc(family.GetMetric(), func(m *dto.Metric) bool {
		return slices.ContainsFunc(m.GetLabel(), func(label *dto.LabelPair) bool { return label.GetName() == "user" })
	})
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

// shutdownCommand is SHUTDOWN. There is nothing to save, so SAVE, NOSAVE, NOW and FORCE have no effect.
func shutdownCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	var save, noSave, abort bool
	for _, a := range args[1:] {
		switch {
		case resp.EqualFold(a, "save"):
			save = true
		case resp.EqualFold(a, "nosave"):
			noSave = true
		case resp.EqualFold(a, "abort"):
			abort = true
		case !resp.EqualFold(a, "now") && !resp.EqualFold(a, "force"):
			return resp.ErrSyntax.Value()
		}
	}
	switch {
	case save && noSave || abort && len(args) > 2:
		return resp.ErrSyntax.Value()
	case abort:
		return resp.ErrNoShutdown.Value()
	case s.srv.opt.OnShutdown == nil:
		return resp.ErrShutdownFailed.Value()
	}
	s.srv.shutdownOnce.Do(func() { go s.srv.opt.OnShutdown() })
	return resp.None() // as in Redis the connection ends without a reply
}

// maxDebugSleep bounds DEBUG SLEEP.
const maxDebugSleep = time.Hour

// debugCommand is DEBUG SLEEP, the only subcommand of DEBUG. It holds up this connection only.
func debugCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if !resp.EqualFold(args[1], "sleep") || len(args) != 3 {
		return resp.SubcommandSyntax(args[0], args[1]).Value()
	}
	// As with C's strtod, text that is not a number counts as 0.
	seconds, _ := resp.ParseFloat(args[2])
	d := time.Duration(min(max(seconds, 0), maxDebugSleep.Seconds()) * float64(time.Second))
	s.block(d, nil)
	return resp.OK()
}
