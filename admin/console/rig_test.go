package console

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminhttp"
	"github.com/rondokv/rondo/admin/backuprunner"
	"github.com/rondokv/rondo/admin/login"
	"github.com/rondokv/rondo/admin/usage"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/test/clustertest"
)

// operationTimeout is too long for a slow machine to reach.
const operationTimeout = 5 * time.Minute

// rig is a standalone node with a console, and one client of the default user.
type rig struct {
	t       *testing.T
	srv     *server.Server
	console *Console
	mux     *http.ServeMux
	client  net.Conn

	needsCertificate bool
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newRig(t *testing.T, protected bool) *rig {
	dir := t.TempDir()
	store := must(engine.Open(dir, engine.Options{Durability: engine.No}))
	id, inc, secret := store.Identity()
	core := must(cluster.NewNode(clustertest.Complete(cluster.Options{
		Store: store, Engine: engine.NewAdapter(store), Deferrer: engine.Deferrer{Store: store},
		ID: id, Inc: inc, Secret: secret, SlotsPerPartition: 256, RaiseCeiling: store.RaiseCeiling, Timeout: operationTimeout,
	})))
	ln := must(net.Listen("tcp", "127.0.0.1:0"))
	r := &rig{t: t, mux: http.NewServeMux()}
	r.srv = must(server.New(server.Options{
		Node: core, Keys: core.Keyspace(), Cluster: ln, Topology: topology.NewRingOfOne(1, topology.Member{Node: id, Host: "127.0.0.1", Port: 6379}),
		OperationTimeout: operationTimeout,
		Settings: server.Settings{ // every command is slow
			ProtectedMode: protected, MaxClients: 10, MaxBulk: 16 << 20, QueryBufferLimit: 32 << 20, OutputBufferLimit: 32 << 20,
			SlowlogMaxLen: 128, ACLLogMaxLen: 128, Encodings: command.DefaultEncodings(), Scripts: script.DefaultLimits(),
		},
	}))
	r.srv.Start()
	serving := func() *server.Server { return r.srv }
	api := adminhttp.New(adminhttp.Options{
		Log: slog.New(slog.DiscardHandler), Store: store, Meter: usage.New(store, dir, time.Minute), Core: func() *cluster.Node { return core }, Server: serving,
		Backups: backuprunner.New(backuprunner.Options{Store: store}), Upgrade: func() *member.Upgrade { return nil },
	})
	gate := login.NewGate(login.Options{Server: serving, Advertised: "node1.example", NeedsCertificate: func() bool { return r.needsCertificate }})
	r.console = New(Options{API: api, Server: serving, Gate: gate})
	r.console.Register(r.mux)
	r.client = must(net.Dial("tcp", ln.Addr().String()))
	srv := r.srv
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		err := errors.Join(r.client.Close(), srv.Shutdown(ctx))
		api.Close()
		core.Close()
		if err := errors.Join(err, store.Close()); err != nil {
			t.Error(err)
		}
	})
	return r
}

// do runs a command that must succeed.
func (r *rig) do(args ...string) resp.Value {
	r.t.Helper()
	must(r.client.Write(resp.Array(resp.BulkStrings(args)...).AppendTo(nil, 2)))
	var got []byte
	for chunk := make([]byte, 4096); ; {
		got = append(got, chunk[:must(r.client.Read(chunk))]...)
		v, _, err := resp.Decode(got)
		if errors.Is(err, resp.ErrIncomplete) {
			continue
		}
		if err != nil || v.IsError() {
			r.t.Fatalf("%.60q = %q, %v", args, v.Str, err)
		}
		return v
	}
}

// browser makes requests in process. Its addresses are only texts in these requests.
type browser struct {
	*rig
	from, host, token string
}

func (r *rig) local() browser { return browser{r, "127.0.0.1:5000", "127.0.0.1:18379", "none"} }

// ask sends a GET, or a POST if there is a body.
func (b browser) ask(route string, body any) (status int, text string) {
	r := httptest.NewRequest(http.MethodGet, "/console/api/"+route, nil)
	if body != nil {
		r = httptest.NewRequest(http.MethodPost, "/console/api/"+route, strings.NewReader(string(must(json.Marshal(body)))))
	}
	r.RemoteAddr, r.Host = b.from, b.host
	r.Header.Set(header, b.token)
	w := httptest.NewRecorder()
	b.mux.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func (b browser) read(route string, body, reply any) {
	b.t.Helper()
	status, text := b.ask(route, body)
	if err := json.Unmarshal([]byte(text), reply); status != http.StatusOK || err != nil {
		b.t.Fatalf("%s: %d %s: %v", route, status, text, err)
	}
}

func credentials(user, password string) any {
	return map[string]string{"user": user, "password": password}
}

func (b browser) as(user, password string) browser {
	b.t.Helper()
	var reply struct{ Token string }
	b.read("login", credentials(user, password), &reply)
	b.token = reply.Token
	return b
}

func (b browser) session() (reply sessionReply) {
	b.t.Helper()
	b.read("session", nil, &reply)
	return reply
}

func (b browser) find(db int, key string) (reply keyReply) {
	b.t.Helper()
	b.read("key", map[string]any{"db": db, "key": key}, &reply)
	return reply
}

// want expects one status of the routes with open figures, and one of the routes with keys.
func (b browser) want(when string, figures, keys int) {
	b.t.Helper()
	for _, tc := range []struct {
		route  string
		body   any
		status int
	}{{"overview", nil, figures}, {"stats", nil, figures}, {"timeline", nil, figures}, {"activity", nil, keys}, {"key", map[string]string{"key": "k"}, keys}} {
		if status, text := b.ask(tc.route, tc.body); status != tc.status {
			b.t.Errorf("%s: %s = %d %.100s; want %d", when, tc.route, status, text, tc.status)
		}
	}
}
