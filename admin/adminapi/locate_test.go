package adminapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/resp"
)

func TestURL(t *testing.T) {
	for addr, want := range map[string]string{
		"h:1": "http://h:1", "h": "http://h:6379", "::1": "http://[::1]:6379", "[::1]": "http://[::1]:6379", "redis://h": "http://h:6379",
		"redis://h:1/2": "http://h:1", "rediss://h:1": "https://h:1", "https://h:1/": "https://h:1",
		"": "", "h:": "", "h:x": "", "h:1:2": "", "h:70000": "", "ftp://h:1": "", "redis://": "", "http://h": "", "a b": "",
	} {
		if u, err := (Client{Addr: addr}).URL(); u.String() != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v; want %q", addr, u.String(), err, want)
		}
	}
}

// fakeNode owns every port that a lookup may try, at the default offsets. Each port but the admin ports answers with one line.
type fakeNode struct {
	client, forward, peer, gossip, admin, spare string // spare is a second admin port

	line                atomic.Pointer[string] // of the client ports
	self                atomic.Pointer[Node]   // on the admin ports
	passwords, mistaken atomic.Int64           // requests with a password; bytes other than the question, at a port without HTTP
	gossips             atomic.Int64           // connections to the gossip port
}

func newFakeNode(t *testing.T) *fakeNode {
	t.Helper()
	n, all := new(fakeNode), []net.Listener{}
	var served sync.WaitGroup
	closeAll := func() {
		for _, ln := range all {
			_ = ln.Close() // ends its goroutine
		}
		served.Wait()
		all = nil
	}
	t.Cleanup(closeAll)
	offsets := []int{0, conf.ForwardOffset, conf.PeerOffset, conf.GossipOffset, conf.AdminOffset, conf.AdminOffset + 1, -conf.ForwardOffset, conf.ForwardOffset + conf.AdminOffset}
	for tries := 0; len(all) < len(offsets); tries++ {
		if closeAll(); tries == 100 {
			t.Fatal("no free ports")
		}
		n.client = fmt.Sprint("127.0.0.1:", 12000+rand.N(6000))
		for _, offset := range offsets {
			if ln, err := net.Listen("tcp", shift(n.client, offset)); err == nil {
				all = append(all, ln)
			}
		}
	}
	for i, out := range []*string{&n.client, &n.forward, &n.peer, &n.gossip, &n.admin, &n.spare} {
		*out = all[i].Addr().String()
	}
	for _, ln := range all {
		served.Go(func() { n.serve(ln) })
	}
	return n
}

func (n *fakeNode) serve(ln net.Listener) {
	addr := ln.Addr().String()
	if addr == n.admin || addr == n.spare {
		_ = http.Serve(ln, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // ends with the listener
			if r.Header.Get("Authorization") != "" {
				n.passwords.Add(1)
			}
			self := *n.self.Load()
			self.Self, self.Admin = true, addr
			w.Header().Set("Connection", "close")
			_ = json.NewEncoder(w).Encode(NodeList{Self: addr, Nodes: []Node{self}}) // the test checks what arrives
		}))
		return
	}
	for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
		got := make([]byte, len(resp.PortsQuestion))
		if _, err := io.ReadFull(conn, got); err != nil || string(got) != resp.PortsQuestion {
			n.mistaken.Add(1)
		}
		switch addr {
		case n.client, n.forward:
			_, _ = io.WriteString(conn, *n.line.Load())
		case n.gossip:
			n.gossips.Add(1)
			_, _ = io.WriteString(conn, gossip.Greeting)
		}
		_ = conn.Close()
	}
}

func TestLocate(t *testing.T) {
	n := newFakeNode(t)
	port := func(addr string) string { return addr[strings.IndexByte(addr, ':'):] }
	names := func(id, admin string) string {
		return Ports{ID: id, Admin: admin, Gossip: port(n.gossip), Peer: port(n.peer)}.Line()
	}
	const older = "-ERR unknown command 'OPTIONS'\r\n"
	self, other := Node{ID: "a1", Client: n.client, Forward: n.forward, Gossip: n.gossip}, Node{ID: "b2", Client: "127.0.0.1:1"}
	for name, c := range map[string]struct {
		addr, line     string
		self           Node
		admin, refusal string
	}{
		"the admin port":            {n.spare, "", self, n.spare, ""},
		"a moved admin port":        {n.client, names("a1", port(n.spare)), self, n.spare, ""},
		"a URL":                     {"redis://" + n.forward + "/3", names("a1", n.spare), self, n.spare, ""},
		"a later release":           {n.client, strings.Replace(names("a1", n.spare), "\r", " more=1\r", 1), self, n.spare, ""},
		"published ports":           {n.client, names("a1", port(n.peer)), self, n.admin, ""},
		"an older node":             {n.client, older, self, n.admin, ""},
		"its forwarding port":       {n.forward, older, self, n.admin, ""},
		"another node at the port":  {n.client, names("a1", port(n.spare)), other, "", "another server answers there"},
		"another node at the guess": {n.client, older, other, "", "does not name its admin port"},
		"another host":              {n.client, names("a1", "elsewhere.invalid:1"), self, "", "give --addr elsewhere.invalid:1"},
		"no admin port":             {n.client, names("a1", conf.Off), self, "", "admin port of the node at " + n.client + " is off"},
		"the peer port":             {n.peer, names("a1", n.spare), self, "", "client address, " + n.client},
	} {
		n.line.Store(&c.line)
		n.self.Store(&c.self)
		var list NodeList
		body, err := Client{Addr: c.addr, Password: "secret"}.Post(t.Context(), "/admin/order", 1)
		if err == nil {
			err = json.Unmarshal(body, &list)
		}
		refused := errors.As(err, new(*SetupError)) && strings.Contains(err.Error(), c.refusal)
		if sent := n.passwords.Swap(0); list.Self != c.admin || refused != (c.admin == "") || (sent == 0) != refused {
			t.Errorf("%s: asked %q, sent the password %d times, %v", name, list.Self, sent, err)
		}
		if n.mistaken.Swap(0) > 0 || n.gossips.Swap(0) > 0 {
			t.Errorf("%s: HTTP went to a port that has none, or something went to the gossip port", name)
		}
	}

	for name, c := range map[string]struct {
		addr, line string
		self       Node
		id         uint64
		refusal    string
	}{
		"the gossip port": {n.gossip, "", self, 0, ""},
		"a client port":   {n.forward, names("a1", conf.Off), other, 0xa1, ""},
		"the peer port":   {n.peer, names("a1", conf.Off), other, 0xa1, ""},
		"the admin port":  {n.spare, "", self, 0xa1, ""},
		"an older node":   {n.client, older, self, 0xa1, ""},
		"Redis":           {n.client, older, other, 0, "by default is " + n.gossip},
		"no gossip":       {n.client, Ports{"a1", conf.Off, conf.Off, conf.Off}.Line(), self, 0, "cannot be joined"},
	} {
		n.line.Store(&c.line)
		n.self.Store(&c.self)
		addr, id, err := FindGossip(t.Context(), c.addr)
		refused := errors.As(err, new(*SetupError)) && strings.Contains(err.Error(), c.refusal)
		if refused != (c.refusal != "") || !refused && (addr != n.gossip || id != c.id) {
			t.Errorf("gossip of %s: %s, %x, %v", name, addr, id, err)
		}
	}
}

func TestLoopbackOfAnotherMachine(t *testing.T) {
	if addr, err := (probed{addr: "192.0.2.1:6379"}).named("127.0.0.1:18379", "admin"); err == nil {
		t.Errorf("would connect to %s on this machine", addr)
	}
}
