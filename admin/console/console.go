package console

import (
	"embed"
	"encoding/json"
	"io"
	"net/http"
	"path"
	"time"

	"github.com/rondokv/rondo/admin/adminhttp"
	"github.com/rondokv/rondo/admin/login"
	"github.com/rondokv/rondo/server"
)

//go:embed page
var page embed.FS

// Options are the parts of a node that the console uses.
type Options struct {
	API    *adminhttp.API
	Server func() *server.Server // returns nil until the node serves clients
	Gate   *login.Gate
}

// Console is the console of one node.
type Console struct {
	node     Options
	sessions sessions
	lookups  chan struct{} // one element for each lookup under way
}

// New returns the console of a node.
func New(o Options) *Console { return &Console{node: o, lookups: make(chan struct{}, maxLookups)} }

// Register adds the handlers to mux.
func (c *Console) Register(mux *http.ServeMux) {
	for pattern, handler := range map[string]http.HandlerFunc{
		"GET /{$}":                  func(w http.ResponseWriter, _ *http.Request) { serveFile(w, "index.html") },
		"GET /console/{file}":       func(w http.ResponseWriter, r *http.Request) { serveFile(w, r.PathValue("file")) },
		"GET /console/api/session":  route(c.session),
		"POST /console/api/login":   route(c.logIn),
		"POST /console/api/logout":  route(c.logOut),
		"GET /console/api/overview": route(c.overview),
		"GET /console/api/stats":    route(c.stats),
		"GET /console/api/timeline": route(c.timeline),
		"GET /console/api/activity": route(c.activity),
		"POST /console/api/key":     route(c.key),
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			restrict(w.Header())
			handler(w, r)
		})
	}
}

// policy allows the page's own files and requests. Without a policy for trusted types, the browser refuses to parse a string as markup.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

func restrict(h http.Header) {
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
}

// contentTypes does not come from package mime, whose table depends on the machine.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
}

func serveFile(w http.ResponseWriter, name string) {
	text, err := page.ReadFile("page/" + name)
	if err != nil {
		http.Error(w, "The console has no such file.", http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", contentTypes[path.Ext(name)])
	_, _ = w.Write(text) // an error means that the client has gone
}

// refusal is an HTTP status, and a sentence that the page shows.
type refusal struct {
	status int
	text   string
}

// header is on every request of the page. It carries the session's token, if there is one.
const header = "Rondo-Console"

// route makes a handler that replies with JSON.
func route(answer func(*http.Request) (any, *refusal)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(header) == "" {
			http.Error(w, "This route is for the console's page. Programs use the routes below /admin.", http.StatusForbidden)
			return
		}
		reply, refused := answer(r)
		if refused != nil {
			http.Error(w, refused.text, refused.status)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(reply) // an error means that the client has gone
	}
}

const maxBodyBytes = 256 << 10

func decode(r *http.Request, body any) *refusal {
	if err := json.NewDecoder(io.LimitReader(r.Body, maxBodyBytes)).Decode(body); err != nil {
		return &refusal{http.StatusBadRequest, "The request is too long or malformed: " + err.Error()}
	}
	return nil
}

func (c *Console) overview(r *http.Request) (any, *refusal) {
	if v := c.visitorOf(r, time.Now()); v.locked() {
		return nil, v.refused
	}
	return c.node.API.Overview(r.Context()), nil
}

func (c *Console) timeline(r *http.Request) (any, *refusal) {
	if v := c.visitorOf(r, time.Now()); v.locked() {
		return nil, v.refused
	}
	return c.node.API.Timeline(r.Context()), nil
}

func (c *Console) stats(r *http.Request) (any, *refusal) {
	v := c.visitorOf(r, time.Now())
	if v.locked() {
		return nil, v.refused
	}
	stats := c.node.API.Stats(r.Context())
	srv := c.node.Server()
	hasLogins := srv == nil || server.LoginsOf(srv).Needed()
	if v.login == nil && hasLogins { // the node is starting, or the visitor lacks a certificate
		stats = stats.WithoutUsers()
	}
	return stats, nil
}
