package profile

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/pprof"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
)

func get(path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/debug/pprof/"+path, nil))
	return w
}

func TestPages(t *testing.T) {
	here, _, _, _ := runtime.Caller(0)
	for _, c := range []struct {
		path   string
		status int
		text   string
	}{
		{"", http.StatusOK, "heap?debug=1"},
		{"cmdline", http.StatusOK, "profile.test"},
		{fmt.Sprintf("symbol?%#x", here), http.StatusOK, "TestPages"},
		{"goroutine?debug=2", http.StatusOK, "TestPages"},
		{"trace?seconds=0.01", http.StatusOK, "trace"},
		{"heap?seconds=x", http.StatusBadRequest, "positive"},
		{"nothing", http.StatusNotFound, "no such profile"},
	} {
		if w := get(c.path); w.Code != c.status || !strings.Contains(w.Body.String(), c.text) {
			t.Errorf("%s: %d %.200q, want %d with %q", c.path, w.Code, w.Body, c.status, c.text)
		}
	}
	for _, path := range []string{"profile?seconds=0.01", "heap?gc=1", "mutex?seconds=0.01"} {
		if _, err := profile.Parse(get(path).Body); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestSecondsLeaveOutEarlierSamples(t *testing.T) {
	if pprof.Lookup("earlier") == nil {
		pprof.NewProfile("earlier").Add(t, 0)
	}
	for path, want := range map[string]int{"earlier": 1, "earlier?seconds=0.01": 0} {
		if p, err := profile.Parse(get(path).Body); err != nil || len(p.Sample) != want {
			t.Errorf("%s: %v, %v; want %d samples", path, p, err, want)
		}
	}
}
