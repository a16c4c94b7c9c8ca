package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/rondokv/rondo/deploy/controller/admin"
	"github.com/rondokv/rondo/deploy/controller/kube"
)

// world is an API server whose watches report nothing, and the admin ports of four nodes.
type world struct {
	meta, spec  string // further fields of the StatefulSet
	terminating bool   // pod 1
	hangs       bool   // the nodes answer only after a patch

	version atomic.Int32 // of the StatefulSet
	leaves  atomic.Int32
	patches chan string
	patched chan struct{}
	once    sync.Once
}

func (w *world) statefulSet() string {
	return fmt.Sprintf(`{"metadata":{%s"name":"db","resourceVersion":"%d","annotations":{"rondo/size":"3","rondo/replicas":"4","rondo/surplus":"db-3"}},
		"spec":{%s"replicas":4}}`, w.meta, w.version.Load(), w.spec)
}

func (w *world) pods() string {
	var pods []string
	for i := range 4 {
		deleted := ""
		if w.terminating && i == 1 {
			deleted = fmt.Sprintf(`,"deletionTimestamp":%q`, time.Now().Format(time.RFC3339))
		}
		pods = append(pods, fmt.Sprintf(`{"metadata":{"name":"db-%d","uid":"p%d"%s},"status":{"podIP":"127.0.0.1"}}`, i, i, deleted))
	}
	return strings.Join(pods, ",")
}

func (w *world) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	reply := "{}"
	switch query := r.URL.Query(); {
	case query.Has("sendInitialEvents"):
		http.Error(out, "list first", http.StatusBadRequest)
		return
	case query.Has("watch"):
		<-r.Context().Done()
		return
	case r.Method == http.MethodPatch:
		w.patches <- string(body)
		w.once.Do(func() { close(w.patched) })
		reply = w.statefulSet()
	case strings.HasSuffix(r.URL.Path, "/statefulsets"):
		reply = `{"kind":"StatefulSetList","apiVersion":"apps/v1","items":[` + w.statefulSet() + "]}"
	case strings.HasSuffix(r.URL.Path, "/pods"):
		reply = `{"kind":"PodList","apiVersion":"v1","items":[` + w.pods() + "]}"
	case r.URL.Path == "/admin/ring":
		if w.hangs {
			select {
			case <-w.patched:
			case <-r.Context().Done():
			}
		}
		reply = `{"self":"0","state":"formed","stage":"stable","health":{"verdict":"HEALTHY"},"members":[{"id":"0","name":"db-0","alive":true},
			{"id":"1","name":"db-1","alive":true},{"id":"2","name":"db-2","alive":true},{"id":"3","name":"db-3","alive":true}]}`
	case r.URL.Path == "/admin/order":
		var order struct{ Action string }
		if json.Unmarshal(body, &order) == nil && order.Action == "leave" {
			w.leaves.Add(1)
		}
		reply = `{"ok":true}`
	}
	out.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(out, reply)
}

// start returns a controller whose cache is filled.
func (w *world) start(t *testing.T) *controller {
	w.patches, w.patched = make(chan string, 100), make(chan struct{})
	w.version.Store(1)
	server := httptest.NewServer(w)
	t.Cleanup(server.Close)
	api, err := kube.New(&rest.Config{Host: server.URL}, "shop", "db")
	if err != nil {
		t.Fatal(err)
	}
	var watching sync.WaitGroup
	t.Cleanup(watching.Wait)
	watching.Go(func() { api.Watch(t.Context()) })
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	nodes := admin.Client{Set: "db", Domain: "db-nodes.shop.svc", Port: port, PasswordFile: filepath.Join(t.TempDir(), "password")}
	nodes.DialTimeout, nodes.RequestTimeout = time.Hour, time.Hour
	if _, err = api.Read(t.Context()); errors.Join(err, os.WriteFile(nodes.PasswordFile, nil, 0o600)) != nil {
		t.Fatal("no cache, or no password file", err)
	}
	return &controller{api: api, admin: nodes, log: slog.New(slog.DiscardHandler)}
}

func TestNoLeaveFromAStaleCache(t *testing.T) {
	w := new(world)
	c := w.start(t)
	if _, err := c.reconcile(t.Context()); err != nil || w.leaves.Load() != 1 || len(w.patches) > 0 {
		t.Fatalf("with a current cache: %d leaves, %d patches, %v", w.leaves.Load(), len(w.patches), err)
	}
	w.version.Add(1)
	if _, err := c.reconcile(t.Context()); !errors.Is(err, kube.ErrStale) || w.leaves.Load() != 1 {
		t.Errorf("with a stale cache: %d leaves in all, %v", w.leaves.Load(), err)
	}
}

func TestPodsAreHeldWhileNodesHang(t *testing.T) {
	w := &world{terminating: true, hangs: true}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := w.start(t).reconcile(ctx); err != nil || len(w.patches) == 0 {
		t.Fatalf("%d patches, %v", len(w.patches), err)
	}
	if patch := <-w.patches; !strings.Contains(patch, `"rondo/held":"p1"`) || !strings.Contains(patch, "rondo/heartbeat") {
		t.Errorf("the first patch is %s", patch)
	}
}

func TestNoLeaveFromAShiftedOrDeletedStatefulSet(t *testing.T) {
	for _, w := range []*world{{spec: `"ordinals":{"start":1},`}, {meta: `"deletionTimestamp":"2026-01-01T00:00:00Z",`}} {
		if _, err := w.start(t).reconcile(t.Context()); err != nil || w.leaves.Load() > 0 {
			t.Errorf("%s%s %d leaves, %v", w.meta, w.spec, w.leaves.Load(), err)
		}
	}
}
