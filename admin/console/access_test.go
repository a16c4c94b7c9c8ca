package console

import (
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/server"
)

const elsewhere = "192.0.2.7:5000"

func TestWithoutUsers(t *testing.T) {
	for _, protected := range []bool{true, false} {
		b := newRig(t, protected).local()
		for host, status := range map[string]int{
			"127.0.0.1:18379": 200, "[::1]:18379": 200, "[::1]": 200, "192.0.2.1": 200, "LocalHost:9": 200, "node1.example:18379": 200,
			"rebound.example:18379": 403, "127.0.0.1.rebound.example": 403, "localhost.rebound.example": 403, "": 403,
		} {
			browser{b.rig, b.from, host, b.token}.want("at "+host, 200, status)
		}
		browser{b.rig, elsewhere, b.host, b.token}.want(fmt.Sprint("protected-mode ", protected), 200, map[bool]int{true: 403, false: 200}[protected])
		browser{b.rig, b.from, b.host, ""}.want("without the header", 403, 403)
	}
}

func TestAVisitorWithoutACertificateSeesNoUsers(t *testing.T) {
	b := newRig(t, true).local()
	b.do("ACL", "SETUSER", "customer", "on", ">secret", "+@all")
	if _, text := b.as("customer", "secret").ask("stats", nil); !strings.Contains(text, `"users"`) {
		t.Fatalf("after a login: %s", text)
	}
	b.needsCertificate = true
	if _, text := b.ask("stats", nil); strings.Contains(text, `"users"`) {
		t.Errorf("without a login: %s", text)
	}
}

func TestWhileStarting(t *testing.T) {
	b := newRig(t, true).local()
	b.srv = nil
	b.want("starting", 200, 503)
	if session := b.session(); !session.Starting {
		t.Errorf("%+v", session)
	}
	if status, _ := b.ask("login", credentials("", "")); status != 503 {
		t.Errorf("login: %d", status)
	}
}

func TestSessionEnds(t *testing.T) {
	b := newRig(t, true).local()
	b.do("ACL", "SETUSER", "default", ">root")
	b.want("from loopback without a login", 401, 401)
	for name, end := range map[string]func(browser){
		"logout":       func(b browser) { b.ask("logout", struct{}{}) },
		"user is off":  func(b browser) { b.do("ACL", "SETUSER", "ann", "off") },
		"new password": func(b browser) { b.do("ACL", "SETUSER", "ann", "<pw", ">other") },
		"user deleted": func(b browser) { b.do("ACL", "DELUSER", "ann") },
	} {
		b.do("ACL", "SETUSER", "ann", "reset", "on", ">pw", "~*", "+@all")
		ann := browser{b.rig, elsewhere, "proxy.example", b.token}.as("ann", "pw")
		ann.want("before "+name, 200, 200)
		end(ann)
		ann.want("after "+name, 401, 401)
	}
}

// The node runs outside the bubble. Its handlers run in the test's goroutine, and so read the virtual clock.
func TestLoginEndsAfterTwelveHours(t *testing.T) {
	b := newRig(t, true).local()
	b.do("ACL", "SETUSER", "default", ">root")
	synctest.Test(t, func(*testing.T) {
		first := b.as("default", "root")
		time.Sleep(12*time.Hour - time.Second)
		second := b.as("default", "root")
		if session := first.session(); session.User != "default" {
			t.Errorf("a second before the end: %+v", session)
		}
		time.Sleep(time.Second)
		first.want("after 12 hours, although it was just used", 401, 401)
		if ended, later := first.session(), second.session(); ended.User != "" || !ended.LoginNeeded || later.User != "default" {
			t.Errorf("after 12 hours: %+v; a later login: %+v", ended, later)
		}
	})
}

// A user without a password is protected only by the address and the host of the request.
func TestLoginWithoutPassword(t *testing.T) {
	b := newRig(t, true).local()
	b.do("ACL", "SETUSER", "ann", "on", ">pw")
	b.want("another user exists", 401, 401)
	b.as("default", "").want("as the default user", 200, 200)
	if session := b.session(); !session.OpenDefault {
		t.Errorf("%+v", session)
	}
	for _, stranger := range []browser{{b.rig, elsewhere, b.host, b.token}, {b.rig, b.from, "rebound.example", b.token}} {
		if status, text := stranger.ask("login", credentials("default", "")); status != 403 || stranger.session().OpenDefault {
			t.Errorf("from %s at %s: %d %s", stranger.from, stranger.host, status, text)
		}
	}
}

func TestRights(t *testing.T) {
	b := newRig(t, true).local()
	b.do("CLIENT", "SETNAME", "worker")
	b.do("SET", "app:1", "mine")
	b.do("MSET", "app:2", "x", "secret:1", "secret")
	b.do("KEYS", "secret:*")
	b.do("SORT", "app:3", "BY", "secret:*")
	b.do("EVAL", "return 1", "1", "app:1", "secret:1")
	b.do(strings.Fields("XREAD STREAMS " + strings.Repeat("app:s ", 19) + "secret:s " + strings.Repeat("0 ", 20))...)
	b.do("ACL", "SETUSER", "app", "on", ">pw", "~app:*", "+@read", "+slowlog")
	app := b.as("app", "pw")
	if k := app.find(0, "app:1"); k.Preview.Text != "mine" {
		t.Errorf("%+v", k)
	}
	if k := app.find(0, "secret:1"); k.Refusal == "" || k.Type != "" || k.Replicas != nil {
		t.Errorf("%+v", k)
	}
	if _, text := app.ask("activity", nil); !strings.Contains(text, "app:1") || strings.Contains(text, "secret") || !strings.Contains(text, `"clients":[]`) {
		t.Errorf("app sees %s", text)
	}
	if _, text := b.as("default", "").ask("activity", nil); !strings.Contains(text, "secret:1") || !strings.Contains(text, `"name":"worker"`) {
		t.Errorf("the default user sees %s", text)
	}
	b.do("ACL", "SETUSER", "app", "-getrange")
	if k := app.find(0, "app:1"); k.Preview.Text != "" || !strings.Contains(k.Preview.Note, "NOPERM") {
		t.Errorf("without GETRANGE: %+v", k)
	}
}

func TestRightsToLongSlowCommands(t *testing.T) {
	b := newRig(t, true).local()
	b.do(strings.Fields("MSET " + strings.Repeat("app:many v ", 20))...)
	b.do("SET", "app:long", strings.Repeat("v", 200))
	b.do("SET", "app:... (1 more bytes)", "v")
	b.do("SET", "app:"+strings.Repeat("cut", 50), "secret")
	b.do(strings.Fields("BLPOP " + strings.Repeat("app:q ", 29) + "secret:q app:q 0.001")...)
	b.do("ACL", "SETUSER", "app", "on", ">pw", "~app:*", "+@read", "+slowlog")
	var a adminapi.Activity
	b.as("app", "pw").read("activity", nil, &a)
	var got []string
	for _, s := range a.Slow {
		got = append(got, fmt.Sprintf("%s: %d+%d arguments, %d bytes cut", s.Args[1], len(s.Args), s.OmittedArgs, s.OmittedBytes[2]))
	}
	want := []string{"app:... (1 more bytes): 3+0 arguments, 0 bytes cut", "app:long: 3+0 arguments, 72 bytes cut", "app:many: 31+10 arguments, 0 bytes cut"}
	if !slices.Equal(got, want) {
		t.Errorf("app sees %q, want %q", got, want)
	}
}

func TestFilterOfClients(t *testing.T) {
	b := newRig(t, true).local()
	b.do("CLIENT", "SETNAME", "Worker-7")
	b.do("CLIENT", "SETINFO", "LIB-NAME", "go-redis")
	b.do("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@read")
	matches := func(b browser, filter string) int {
		var a adminapi.Activity
		b.read("activity?clients="+url.QueryEscape(filter), nil, &a)
		return a.ClientCount
	}
	owner, app := b.as("default", ""), b.as("app", "pw")
	for filter, want := range map[string]int{"": 1, "wORKER": 1, "default": 1, "go-r": 1, b.client.LocalAddr().String(): 1, "worker-8": 0, `\xff`: 0} {
		if got := matches(owner, filter); got != want {
			t.Errorf("%d clients match %q, want %d", got, filter, want)
		}
	}
	if matches(app, "worker-7") != matches(app, "worker-8") {
		t.Error("a user without CLIENT LIST can guess the names of clients")
	}
	for _, filter := range []string{"%5Cq", strings.Repeat("x", maxFilterBytes+1)} {
		if status, text := owner.ask("activity?clients="+filter, nil); status != http.StatusBadRequest {
			t.Errorf("filter %.10s: %d %s", filter, status, text)
		}
	}
}

func TestRightsToDatabases(t *testing.T) {
	b := newRig(t, true).local()
	b.do("SET", "secret", "x")
	b.do("SELECT", "1")
	b.do("SET", "cart", "mine")
	b.do("ACL", "SETUSER", "app", "on", ">pw", "~*", "db=1", "+@all")
	app := b.as("app", "pw")
	if own, other := app.find(1, "cart"), app.find(0, "secret"); own.Preview.Text != "mine" || other.Refusal == "" {
		t.Errorf("in its database: %+v; in another: %+v", own, other)
	}
	if _, text := app.ask("activity", nil); !strings.Contains(text, "cart") || strings.Contains(text, "secret") {
		t.Errorf("app sees %s", text)
	}
}

func TestFailedLoginsAreSlowed(t *testing.T) {
	const freeAttempts = 5
	b := newRig(t, true).local()
	b.do("ACL", "SETUSER", "default", ">root")
	for range 2 * freeAttempts {
		b.as("default", "root")
	}
	failed, status := 0, 0
	for ; failed < 100; failed++ {
		if status, _ = b.ask("login", credentials("default", "wrong")); status != 401 {
			break
		}
	}
	if failed < freeAttempts || status != 429 {
		t.Errorf("after %d failures: %d", failed, status)
	}
	browser{b.rig, elsewhere, b.host, b.token}.as("default", "root")
}

// A proxy on the node's machine does not make its visitors local.
func TestProtectedModeBehindProxy(t *testing.T) {
	for protected, status := range map[bool]int{true: 403, false: 200} {
		r, w := httptest.NewRequest(http.MethodGet, "http://127.0.0.1/console/api/activity", nil), httptest.NewRecorder()
		r.RemoteAddr, r.Header = "127.0.0.1:5000", http.Header{header: {"none"}, "X-Forwarded-For": {"192.0.2.7"}}
		newRig(t, protected).mux.ServeHTTP(w, r)
		if w.Code != status {
			t.Errorf("protected-mode %v: %d", protected, w.Code)
		}
	}
}

func TestSessionLimits(t *testing.T) {
	r := newRig(t, true)
	r.do("ACL", "SETUSER", "ann", "on", ">pw")
	logins := server.LoginsOf(r.srv)
	ann, other := must(logins.LogIn("127.0.0.1:1", "ann", "pw")), must(logins.LogIn("127.0.0.1:1", "default", ""))
	var s sessions
	now := time.Unix(1e9, 0)
	kept, evicted := s.open(ann, now), s.open(other, now)
	for range maxSessions {
		s.open(other, now)
	}
	if len(s.all) != maxSessions || s.find(kept, now) != ann || s.find(evicted, now) != nil {
		t.Errorf("%d sessions; ann has %v, and the oldest of the other user is %v", len(s.all), s.find(kept, now), s.find(evicted, now))
	}
	if s.find(kept, now.Add(sessionLifetime)) != nil {
		t.Error("a session outlives its time")
	}
}

// Every file is served with its type and the policy, and none of them parses markup or names another server.
func TestFiles(t *testing.T) {
	mux := http.NewServeMux()
	New(Options{}).Register(mux)
	get := func(path string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		return w
	}
	forbidden := regexp.MustCompile(`innerHTML|outerHTML|insertAdjacentHTML|document\.write|https?://`)
	paths := []string{"/"}
	for _, file := range must(fs.ReadDir(page, "page")) {
		paths = append(paths, "/console/"+file.Name())
	}
	for _, path := range paths {
		w := get(path)
		if h := w.Header(); w.Code != 200 || h.Get("Content-Type") == "" || h.Get("X-Content-Type-Options") != "nosniff" ||
			!strings.Contains(h.Get("Content-Security-Policy"), "frame-ancestors 'none'") {
			t.Errorf("%s: %d %v", path, w.Code, h)
		}
		if found := forbidden.FindString(strings.ReplaceAll(w.Body.String(), "http://www.w3.org/2000/svg", "")); found != "" {
			t.Errorf("%s contains %s", path, found)
		}
	}
	for _, path := range []string{"/other", "/console/none.js", "/console/..%2fconsole.go"} {
		if w := get(path); w.Code != 404 {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
}
