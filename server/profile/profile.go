package profile

import (
	"bytes"
	"fmt"
	"html"
	"io"
	"net/http"
	"os"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/internal/stdx"
)

// maxSymbolRequest limits the list of addresses in one request.
const maxSymbolRequest = 16 << 20

// Handler serves the pages below /debug/pprof/.
func Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/debug/pprof/{$}", page(index))
	mux.Handle("/debug/pprof/cmdline", page(commandLine))
	mux.Handle("/debug/pprof/symbol", page(symbols))
	mux.Handle("/debug/pprof/profile", recording(pprof.StartCPUProfile, pprof.StopCPUProfile, 30*time.Second))
	mux.Handle("/debug/pprof/trace", recording(trace.Start, trace.Stop, time.Second))
	mux.Handle("/debug/pprof/{name}", page(newCounted().serve))
	return mux
}

// A page returns an HTTP status and a body.
type page func(r *http.Request) (int, []byte)

func (p page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := p(r)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if status != http.StatusOK {
		w.Header().Set("X-Go-Pprof", "1") // go tool pprof then prints the body
	}
	w.WriteHeader(status)
	_, _ = w.Write(body) // an error means that the client has gone
}

func failure(err error) (int, []byte) { return http.StatusInternalServerError, fmt.Appendln(nil, err) }

func index(*http.Request) (int, []byte) {
	out := []byte("<html><title>Go profiles</title><ul>\n")
	for _, p := range pprof.Profiles() {
		out = fmt.Appendf(out, "<li><a href='%s?debug=1'>%[1]s</a>: %d\n", html.EscapeString(p.Name()), p.Count())
	}
	for _, name := range []string{"cmdline", "profile", "trace"} {
		out = fmt.Appendf(out, "<li><a href='%s'>%[1]s</a>\n", name)
	}
	return http.StatusOK, append(out, "</ul></html>\n"...)
}

func commandLine(*http.Request) (int, []byte) {
	return http.StatusOK, []byte(strings.Join(os.Args, "\x00"))
}

// symbols names the functions at the addresses in the query or the body, which are separated by "+".
func symbols(r *http.Request) (int, []byte) {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxSymbolRequest))
	if err != nil {
		return failure(err)
	}
	out := []byte("num_symbols: 1\n")
	for word := range strings.SplitSeq(r.URL.RawQuery+"+"+string(body), "+") {
		address, err := strconv.ParseUint(word, 0, 64)
		if f := runtime.FuncForPC(uintptr(address)); err == nil && f != nil {
			out = fmt.Appendf(out, "%#x %s\n", address, f.Name())
		}
	}
	return http.StatusOK, out
}

// recording returns a page that records for the requested seconds, or else for the usual time.
func recording(start func(io.Writer) error, stop func(), usual time.Duration) page {
	return func(r *http.Request) (int, []byte) {
		span, ok := requestedSpan(r)
		if !ok {
			span = usual
		}
		var out bytes.Buffer
		if err := start(&out); err != nil {
			return failure(err)
		}
		_ = stdx.Sleep(r.Context(), span) // a client that closes its side of the connection ends the profile early
		stop()
		return http.StatusOK, out.Bytes()
	}
}

func requestedSpan(r *http.Request) (time.Duration, bool) {
	span, err := time.ParseDuration(r.FormValue("seconds") + "s")
	return span, err == nil && span > 0
}
