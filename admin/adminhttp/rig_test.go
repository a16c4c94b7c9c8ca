package adminhttp

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/admin/backuprunner"
	"github.com/rondokv/rondo/admin/login"
	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/test/clustertest"
)

// operationTimeout is too long for a slow machine to reach.
const operationTimeout = 5 * time.Minute

// rig is a standalone node with the admin API, and one client of the default user.
type rig struct {
	needsCertificate bool
	t                testing.TB
	dir              string
	api              *API
	client           net.Conn
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newRig(t testing.TB, requirePass string) *rig {
	dir := t.TempDir()
	store := must(engine.Open(dir, engine.Options{Durability: engine.No}))
	id, inc, secret := store.Identity()
	core := must(cluster.NewNode(clustertest.Complete(cluster.Options{
		Store: store, Engine: engine.NewAdapter(store), Deferrer: engine.Deferrer{Store: store},
		ID: id, Inc: inc, Secret: secret, SlotsPerPartition: 256, RaiseCeiling: store.RaiseCeiling, Timeout: operationTimeout,
	})))
	ln := must(net.Listen("tcp", "127.0.0.1:0"))
	srv := must(server.New(server.Options{
		Node: core, Keys: core.Keyspace(), Cluster: ln, RequirePass: requirePass,
		Topology:         topology.NewRingOfOne(1, topology.Member{Node: id, Host: "127.0.0.1", Port: 6379}),
		OperationTimeout: operationTimeout,
		Settings: server.Settings{
			MaxClients: 10, MaxBulk: 16 << 20, QueryBufferLimit: 32 << 20, OutputBufferLimit: 32 << 20,
			ACLLogMaxLen: 128, Encodings: command.DefaultEncodings(), Scripts: script.DefaultLimits(),
		},
	}))
	srv.Start()
	serving := func() *server.Server { return srv }
	r := &rig{t: t, dir: dir, client: must(net.Dial("tcp", ln.Addr().String()))}
	r.api = New(Options{
		Log: slog.New(slog.DiscardHandler), Store: store, Core: func() *cluster.Node { return core }, Server: serving,
		Gate: newGate(serving, false), Upgrade: func() *member.Upgrade { return nil },
		Backups: backuprunner.New(backuprunner.Options{
			Log: slog.New(slog.DiscardHandler), Store: store, Standalone: true, Serving: func() *cluster.Node { return core },
			Backup: backup.Taking{Dir: dir}, BackupRate: func() int64 { return 0 },
		}),
	})
	t.Cleanup(func() {
		err := errors.Join(r.client.Close(), srv.Shutdown(context.Background()))
		r.api.Close()
		r.api.node.Backups.Close()
		core.Close()
		if err := errors.Join(err, store.Close()); err != nil {
			t.Error(err)
		}
	})
	if requirePass != "" {
		r.do("AUTH " + requirePass)
	}
	return r
}

// do runs an inline command that must succeed, and returns the bytes of its reply.
func (r *rig) do(line string) (reply string) {
	r.t.Helper()
	must(r.client.Write([]byte(line + "\r\nPING\r\n")))
	for in := bufio.NewReader(r.client); !strings.HasSuffix(reply, "+PONG\r\n"); {
		reply += must(in.ReadString('\n'))
		if reply[0] == '-' {
			r.t.Fatalf("%s: %s", line, reply)
		}
	}
	return reply
}

const loopback, elsewhere = "127.0.0.1:5000", "192.0.2.1:5000"

// visit describes a request that is made in process. Its addresses are only texts.
type visit struct {
	from, host, user, password, token string
	noHeader, certified               bool
}

const ownToken = "from the data directory"

func newGate(serving func() *server.Server, needsCertificate bool) *login.Gate {
	return login.NewGate(login.Options{Server: serving, Advertised: "db1", Token: ownToken, NeedsCertificate: func() bool { return needsCertificate }})
}

func (r *rig) send(v visit, method, path string, body any) *httptest.ResponseRecorder {
	req, w := httptest.NewRequest(method, path, bytes.NewReader(must(json.Marshal(body)))), httptest.NewRecorder()
	req.RemoteAddr, req.Host = v.from, cmp.Or(v.host, "127.0.0.1:18379")
	if !v.noHeader {
		req.Header.Set(adminapi.Header, "1")
	}
	adminapi.SetCredentials(req, v.user, v.password)
	req.Header.Set(adminapi.TokenHeader, v.token)
	if v.certified {
		req.TLS = &tls.ConnectionState{VerifiedChains: make([][]*x509.Certificate, 1)}
	}
	mux := http.NewServeMux()
	r.api.Register(mux)
	r.api.GuardProfiles(mux).ServeHTTP(w, req)
	return w
}
