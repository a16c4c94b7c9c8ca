//go:build blackbox

package siblings

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

const (
	rule     = `keyspaces: [{prefix: "cart:", conflict: siblings}]`
	patience = time.Minute // for anything that a test waits for
	keysEach = 32          // of one call of plant
)

// scene is a cluster, and a client that sends each command to the next node that runs.
type scene struct {
	*harness.Ring
	t       *testing.T
	config  string // the file that all nodes read when they start
	clients map[*harness.Node]*Client
	turn    int
}

// newScene starts a cluster that repairs only on an admin command, so that a test knows which mechanism carried the siblings.
func newScene(t *testing.T, size int, config string, flags ...string) *scene {
	s := &scene{t: t, config: filepath.Join(t.TempDir(), "rondo.yml"), clients: map[*harness.Node]*Client{}}
	s.configure(config)
	flags = append([]string{
		"--config", s.config, "--repair.interval", "off", "--partition.slots", "256", "--cache.rows", "16mb", "--cache.blocks", "16mb",
	}, flags...)
	s.Ring = harness.StartRing(t, size, harness.Options{Flags: flags})
	s.Patience = patience
	return s
}

// newStory is newScene for a test without a short form that counts siblings exactly. A write that is repeated after a TIMEOUT may add a
// sibling, so operations get more time than a busy machine needs.
func newStory(t *testing.T, config string, flags ...string) *scene {
	if testing.Short() {
		t.Skip("no short form: make siblings runs it")
	}
	t.Parallel()
	return newScene(t, 3, config, append(flags, "--operation-timeout", "5s")...)
}

func (s *scene) configure(text string) {
	harness.Must(s.t, os.WriteFile(s.config, []byte(text+"\n"), 0o600))
}

func (s *scene) clientOf(n *harness.Node) *Client {
	if s.clients[n] == nil {
		s.clients[n] = &Client{stress.Client{Addr: n.Forward}}
		s.t.Cleanup(s.clients[n].Close)
	}
	return s.clients[n]
}

func (s *scene) client() *Client {
	nodes := s.Running()
	s.turn++
	return s.clientOf(nodes[s.turn%len(nodes)])
}

// try sends a command, and repeats it while the cluster refuses it for lack of nodes. The only node that runs is asked at ONE.
func (s *scene) try(args ...string) (v resp.Value, err error) {
	s.t.Helper()
	if len(s.Running()) == 1 {
		args = append([]string{"AT", "ONE"}, args...)
	}
	s.Eventually("a reply", func() error {
		if v, err = s.client().Do(args...); Refused(err) {
			return fmt.Errorf("%q: %w", args, err)
		}
		return nil
	})
	return v, err
}

func (s *scene) do(args ...string) resp.Value {
	s.t.Helper()
	v, err := s.try(args...)
	if err != nil {
		s.t.Fatalf("%q: %v", args, err)
	}
	return v
}

// expect sends a command whose reply is a string or an integer.
func (s *scene) expect(want string, args ...string) {
	s.t.Helper()
	v := s.do(args...)
	if v.Kind == resp.KindInt {
		v.Str = strconv.FormatInt(v.Int, 10)
	}
	if v.Str != want {
		s.t.Fatalf("%q: %q, expected %q", args, v.Str, want)
	}
}

// shows checks the values of a key at every node that runs, and returns its context.
func (s *scene) shows(key string, want ...string) (context string) {
	s.t.Helper()
	for range s.Running() {
		r, err := ReadOf(s.try("GETCTX", key))
		if err != nil || !slices.Equal(r.Values, want) {
			s.t.Fatalf("GETCTX %s: %q, %v; expected %q", key, r.Values, err, want)
		}
		context = r.Context
	}
	return context
}

// awaitReplicas waits until a condition holds for every replica of the keys.
func (s *scene) awaitReplicas(keys []planted, want string, holds func(Replica) bool) {
	s.t.Helper()
	for _, k := range keys {
		s.Eventually(want, func() error {
			replicas, err := s.client().Replicas(k.name)
			if err == nil && slices.ContainsFunc(replicas, func(r Replica) bool { return !holds(r) }) {
				err = fmt.Errorf("%s: expected %s on every replica: %+v", k.name, want, replicas)
			}
			return err
		})
	}
}

func (s *scene) awaitSiblings(keys []planted, n int) {
	s.t.Helper()
	s.awaitReplicas(keys, fmt.Sprintf("%d siblings", n), func(r Replica) bool { return r.Siblings == n })
}

// kill ends nodes with SIGKILL, and waits until the other nodes have noticed.
func (s *scene) kill(nodes ...*harness.Node) {
	s.t.Helper()
	for _, n := range nodes {
		n.Kill()
		s.clientOf(n).Close()
	}
	up := s.Running()
	for _, n := range up {
		s.Until(n.String()+" notices the kill", func() bool { return int(s.Sum("rondo_ring_members_alive", n)) == len(up) })
	}
}

// revive is Revive for a scene whose clients have connections to the old processes.
func (s *scene) revive() {
	s.t.Helper()
	for _, n := range s.Except(s.Running()...) {
		s.clientOf(n).Close()
	}
	s.Revive()
}

// planted is a key with the siblings c, b and a, which have replaced the value old.
type planted struct {
	name   string
	before string // a context that covers only old
	ab     string // a context that covers a and b, but not c
}

func keyOf(group string, i int) string { return fmt.Sprintf("cart:%s:%d", group, i) }

// plant writes old to all replicas of new keys, calls meanwhile unless it is nil, and then writes the siblings.
func (s *scene) plant(group string, meanwhile func()) []planted {
	s.t.Helper()
	keys := make([]planted, keysEach)
	for i := range keys {
		k := &keys[i]
		k.name = keyOf(group, i)
		s.do("AT", "ALL", "SET", k.name, "old", "CTX", "")
		k.before = s.shows(k.name, "old")
	}
	if meanwhile != nil {
		meanwhile()
	}
	for i := range keys {
		k := &keys[i]
		s.do("SET", k.name, "a", "CTX", k.before)
		s.do("SET", k.name, "b", "CTX", k.before)
		k.ab = s.shows(k.name, "b", "a")
		s.do("SET", k.name, "c", "CTX", k.before)
	}
	return keys
}

// survived checks that the keys show their siblings, and that the contexts from before still cover the same values.
func (s *scene) survived(keys []planted) {
	s.t.Helper()
	for _, k := range keys {
		s.shows(k.name, "c", "b", "a")
		s.expect("c", "GET", k.name)
		s.expect("0", "DELCTX", k.name, k.before)
		s.do("SET", k.name, "ab", "CTX", k.ab)
		s.shows(k.name, "ab", "c")
	}
}
