package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/deploy/controller/decide"
)

func serve(t *testing.T, node http.HandlerFunc) (Client, decide.Pod) {
	server := httptest.NewServer(node)
	t.Cleanup(server.Close)
	ip, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	c := Client{Set: "db", Domain: "db-nodes.shop.svc", Port: port, PasswordFile: filepath.Join(t.TempDir(), "password")}
	c.DialTimeout, c.RequestTimeout = time.Minute, time.Minute
	if err := os.WriteFile(c.PasswordFile, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return c, decide.Pod{IP: ip}
}

func TestRingIsTheNewestView(t *testing.T) {
	pages := []string{
		`{"state":"formed","epoch":9,"health":{"verdict":"NO QUORUM"},"members":[{"client":"db-0.db-nodes.shop.svc:6379"},
			{"client":"db-1.db-nodes.shop.svc.cluster.local:6379"},{"name":"db-2","client":"10.0.0.2:6379"},{"name":"db-3","dc":"far"}]}`,
		`{"state":"formed","epoch":10,"members":[{"name":"db-0","client":"db-0.db-nodes.other.svc:6379"}]}`,
		`{"state":"formed","epoch":2,"members":[{"name":"db-0"}]}`,
	}
	c, pod := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, pages[0]); pages = pages[1:] })
	ring, _, err := c.Ring(t.Context(), []decide.Pod{pod, pod, pod, pod})
	if err != nil || !slices.Equal(ring.Members, []decide.Member{{Ordinal: 0}, {Ordinal: 1}, {Ordinal: 2}, {Ordinal: decide.None}}) {
		t.Fatalf("got %+v, %v", ring, err)
	}
}

func TestLeaveFollowsItsPreview(t *testing.T) {
	for _, preview := range []struct {
		status int
		body   string
		leaves bool
	}{
		{http.StatusOK, `{"ok":true,"figures":{"nodes":[{"name":"db-0"}]}}`, true},
		{http.StatusOK, `{"ok":true,"figures":{"nodes":[{"name":"db-0","short_bytes":1}]}}`, false},
		{http.StatusOK, `{"code":"data may be lost"}`, false},
		{http.StatusBadRequest, `unknown member`, false},
		{http.StatusForbidden, "", false},
	} {
		left := false
		c, pod := serve(t, func(w http.ResponseWriter, r *http.Request) {
			var request change
			if _, password, _ := r.BasicAuth(); password != "secret\n" || json.NewDecoder(r.Body).Decode(&request) != nil {
				t.Errorf("a bad request, with the password %q", password)
			}
			if left = request.Action == "leave"; left {
				fmt.Fprint(w, `{"ok":true}`)
			} else {
				http.Error(w, preview.body, preview.status)
			}
		})
		err := c.Leave(t.Context(), pod, []string{"1"})
		if left != preview.leaves || (err == nil) != left || errors.Is(err, decide.ErrLogin) != (preview.status == http.StatusForbidden) {
			t.Errorf("%+v: left %v, error %v", preview, left, err)
		}
	}
}
