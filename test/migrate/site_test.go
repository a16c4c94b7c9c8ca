//go:build blackbox

package migrate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/test/harness"
)

// site is a server, or the masters of a Redis Cluster, each with an equal range of slots.
type site struct {
	t     *testing.T
	addrs []string

	mu      sync.Mutex
	clients map[[2]int]*redis.Client // by master and database
}

func newSite(t *testing.T, addrs ...string) *site {
	return &site{t: t, addrs: addrs, clients: map[[2]int]*redis.Client{}}
}

func startCluster(t *testing.T, args ...string) *site {
	const masters = 3
	s := newSite(t)
	for i := range masters {
		s.addrs = append(s.addrs, harness.StartRedis(t, append([]string{"--cluster-enabled", "yes"}, args...)...).Addr)
		first := func(i int) int { return (i*harness.Slots + masters - 1) / masters }
		must(t, s.client(i, 0).ClusterAddSlotsRange(t.Context(), first(i), first(i+1)-1).Err())
		for _, other := range s.addrs[:i] {
			host, port, _ := strings.Cut(other, ":")
			must(t, s.client(i, 0).ClusterMeet(t.Context(), host, port).Err())
		}
	}
	for i := range masters {
		await(t, "the Redis Cluster", func() bool {
			return strings.Contains(s.client(i, 0).ClusterInfo(t.Context()).Val(), "cluster_state:ok")
		})
	}
	return s
}

func (s *site) cluster() bool { return len(s.addrs) > 1 }

func (s *site) url() string { return "redis://" + s.addrs[0] }

func (s *site) client(master, db int) *redis.Client {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := [2]int{master, db}
	if s.clients[at] == nil {
		c := redis.NewClient(&redis.Options{Addr: s.addrs[master], DB: db, Protocol: 2, MaxRetries: -1, ReadTimeout: 2 * time.Minute})
		s.t.Cleanup(func() { _ = c.Close() })
		s.clients[at] = c
	}
	return s.clients[at]
}

// hasFieldTTLs reports whether the server knows HPEXPIRETIME.
func (s *site) hasFieldTTLs() bool {
	b := s.batch()
	reply := b.add(0, "none", "HPEXPIRETIME", "none", "FIELDS", 1, "f")
	b.send()
	return reply.Err() == nil
}

// batch is a pipeline for each master and database.
type batch struct {
	site  *site
	pipes map[*redis.Client]redis.Pipeliner
}

func (s *site) batch() *batch { return &batch{s, map[*redis.Client]redis.Pipeliner{}} }

// add queues a command for the master of a key.
func (b *batch) add(db int, key string, args ...any) *redis.Cmd {
	c := b.site.client(harness.SlotOf(key)*len(b.site.addrs)/harness.Slots, db)
	if b.pipes[c] == nil {
		b.pipes[c] = c.Pipeline()
	}
	return b.pipes[c].Do(context.Background(), args...)
}

// on queues a command whose first argument is the key.
func (b *batch) on(db int, name, key string, rest ...any) *redis.Cmd {
	return b.add(db, key, append([]any{name, key}, rest...)...)
}

// send runs the commands, and returns those that failed.
func (b *batch) send() (failed []redis.Cmder) {
	for _, pipe := range b.pipes {
		commands, _ := pipe.Exec(context.Background()) // each command has its error
		for _, c := range commands {
			if c.Err() != nil && !errors.Is(c.Err(), redis.Nil) {
				failed = append(failed, c)
			}
		}
	}
	return failed
}

func (b *batch) mustSend() {
	b.site.t.Helper()
	if failed := b.send(); len(failed) > 0 {
		b.site.t.Fatalf("%.200q: %v", fmt.Sprint(failed[0].Args()), failed[0].Err())
	}
}

// script queues commands that are separated by semicolons, and in which the word K is the key.
func (b *batch) script(db int, key, text string) {
	for command := range strings.SplitSeq(text, ";") {
		var args []any
		for word := range strings.FieldsSeq(command) {
			if word == "K" {
				word = key
			}
			args = append(args, word)
		}
		if len(args) > 0 {
			b.add(db, key, args...)
		}
	}
}

// do runs a script of batch.script.
func (s *site) do(db int, key, text string) {
	s.t.Helper()
	b := s.batch()
	b.script(db, key, text)
	b.mustSend()
}

// restrictedURL returns the URL of a new user that may not run some commands.
func (s *site) restrictedURL(denied ...string) string {
	user := "no-" + strings.Join(denied, "-")
	args := []any{"ACL", "SETUSER", user, "on", ">secret", "~*", "+@all"}
	for _, name := range denied {
		args = append(args, "-"+name)
	}
	for master := range s.addrs {
		must(s.t, s.client(master, 0).Do(s.t.Context(), args...).Err())
	}
	return "redis://" + strings.ReplaceAll(user, "@", "%40") + ":secret@" + s.addrs[0]
}

func open(t *testing.T, url string) *endpoint.Server {
	t.Helper()
	e, err := endpoint.Parse(url, endpoint.Options{})
	must(t, err)
	s, err := endpoint.Open(t.Context(), e)
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

func rondo(args ...string) *exec.Cmd { return exec.Command(os.Getenv("RONDO_BIN"), args...) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// await polls until done returns true.
func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	patience := 20 * time.Minute
	if testing.Short() {
		patience = 2 * time.Minute
	}
	harness.Until(t, patience, what, done)
}
