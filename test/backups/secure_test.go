//go:build blackbox

package backups

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/test/harness"
)

// secureRing is a ring with TLS and users, set up with the commands of docs/install.md.
type secureRing struct {
	*testing.T
	dir     string
	hosts   []string
	env     []string
	running []*exec.Cmd
}

// TestSecureRingToS3 backs up BACKUP_KEYS keys under load, loses all data directories, and restores the ring with one command.
func TestSecureRingToS3(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED: SeaweedFS takes too long to start; run make backups")
	}
	keys, s3 := harness.Number(t, "BACKUP_KEYS", 1_000_000, 0), harness.StartS3(t)
	network := fmt.Sprintf("127.%d.%d.", 1+rand.N(254), rand.N(256))
	r := &secureRing{T: t, dir: t.TempDir(), hosts: []string{network + "1", network + "2", network + "3"}}
	r.env = append(s3.Env(), "RONDO_BACKUP_TO="+s3.Location("secure"))
	t.Cleanup(r.kill)
	r.rondo(append([]string{"cert", "create", "--user", "app"}, r.hosts...)...)
	r.start()
	if err := r.client("default", 0).Do(t.Context(), "ACL", "SETUSER", "reader", "on", ">reads", "~key:*", "+get").Err(); err != nil {
		t.Fatal(err)
	}
	r.eachBatch(keys, func(p redis.Pipeliner, i int) { p.Set(t.Context(), fmt.Sprint("key:", i), valueOf(i), 0) }, func(c redis.Cmder, _ int) error { return c.Err() })

	r.admin("backup", "quiet")
	acked, stop := r.load()
	defer stop() // it reports why a load has ended early
	r.awaitAcked(acked, 1000)
	before := int(acked.Load())
	r.admin("backup", "loaded")
	r.awaitAcked(acked, acked.Load()+100)
	stop()
	t.Logf("%d transactions were acknowledged before the backup, and %d in all", before, acked.Load())
	r.rondo("backup", "verify")

	r.kill()
	for _, host := range r.hosts {
		if err := os.RemoveAll(r.file("nodes", host, "data")); err != nil {
			t.Fatal(err)
		}
	}
	r.start()
	if n, err := r.client("app", 0).Exists(t.Context(), "key:0", "count").Result(); n != 0 || err != nil {
		t.Fatalf("the wiped ring has %d of 2 keys: %v", n, err)
	}
	r.admin("restore", "latest")
	r.admin("ring", "wait", "--healthy")
	r.check(keys, before)
}

func valueOf(i int) string {
	source := rand.New(rand.NewPCG(uint64(i), 1))
	return fmt.Sprintf("%016x%016x%016x%016x%036d", source.Uint64(), source.Uint64(), source.Uint64(), source.Uint64(), i)
}

// check reads all keys, and the transactions of load. Each transaction is there whole, or not at all.
func (r *secureRing) check(keys, acked int) {
	count, err := r.client("app", 1).Get(r.Context(), "count").Int()
	if err != nil || count < acked {
		r.Fatalf("count is %d, and %d transactions were acknowledged: %v", count, acked, err)
	}
	for prefix, n := range map[string]int{"key:": keys, "load:": count} {
		r.eachBatch(n, func(p redis.Pipeliner, i int) { p.Get(r.Context(), fmt.Sprint(prefix, i)) }, func(c redis.Cmder, i int) error {
			if got, err := c.(*redis.StringCmd).Result(); err != nil || got != valueOf(i) {
				return fmt.Errorf("%s%d is %q: %w", prefix, i, got, err)
			}
			return nil
		})
	}
	if n, err := r.client("app", 2).Exists(r.Context(), fmt.Sprint("load:", count)).Result(); n != 0 || err != nil {
		r.Errorf("a part of transaction %d is there: %v", count, err)
	}
	if users, err := r.client("default", 2).Do(r.Context(), "ACL", "USERS").StringSlice(); err != nil || strings.Join(users, " ") != "app default reader" {
		r.Errorf("users %q: %v", users, err)
	}
	r.Logf("all %d keys and %d transactions are there", keys, count)
}

func (r *secureRing) file(names ...string) string {
	return filepath.Join(r.dir, "rondo-cluster", filepath.Join(names...))
}

func (r *secureRing) command(args ...string) *exec.Cmd {
	binary, err := filepath.Abs(os.Getenv("RONDO_BIN"))
	if err != nil {
		r.Fatal(err)
	}
	c := exec.CommandContext(r.Context(), binary, args...)
	c.Dir, c.Env = r.dir, r.env
	return c
}

func (r *secureRing) rondo(args ...string) {
	r.Helper()
	began := time.Now()
	out, err := r.command(args...).CombinedOutput()
	r.Logf("$ rondo %s   # %.1f s\n%s", strings.Join(args, " "), time.Since(began).Seconds(), out)
	if err != nil {
		r.Fatal(err)
	}
}

func (r *secureRing) admin(args ...string) {
	r.Helper()
	r.rondo(append(append([]string{"admin"}, args...), "--config", r.file("nodes", r.hosts[0], "rondo.yml"))...)
}

func (r *secureRing) start() {
	for _, host := range r.hosts {
		c := r.command("server", "--config", r.file("nodes", host, "rondo.yml"))
		if c.Stderr = r.Output(); !testing.Verbose() {
			c.Stderr = nil
		}
		if err := c.Start(); err != nil {
			r.Fatal(err)
		}
		r.running = append(r.running, c)
	}
	r.admin("ring", "wait", "--healthy")
}

func (r *secureRing) kill() {
	for _, c := range r.running {
		_ = c.Process.Kill() // it may have ended
		_ = c.Wait()
	}
	r.running = nil
}

// client connects to the forwarding port of a node. It repeats no command.
func (r *secureRing) client(user string, node int) *redis.Client {
	r.Helper()
	secret, err := os.ReadFile(r.file("passwords", user))
	if err != nil {
		r.Fatal(err)
	}
	roots := x509.NewCertPool()
	if ca, err := os.ReadFile(r.file("ca.crt")); err != nil || !roots.AppendCertsFromPEM(ca) {
		r.Fatalf("ca.crt: %v", err)
	}
	c := redis.NewClient(&redis.Options{
		Addr: r.hosts[node] + ":7379", Username: user, Password: strings.TrimSpace(string(secret)),
		TLSConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, MaxRetries: -1, ReadTimeout: time.Minute,
	})
	r.Cleanup(func() { _ = c.Close() })
	return c
}

// eachBatch sends a command for each number below n, in pipelines to all nodes, and checks the replies.
func (r *secureRing) eachBatch(n int, queue func(p redis.Pipeliner, i int), check func(c redis.Cmder, i int) error) {
	r.Helper()
	const batch = 200
	var group errgroup.Group
	for node := range r.hosts {
		c := r.client("app", node)
		group.Go(func() error {
			for first := node * batch; first < n; first += len(r.hosts) * batch {
				p := c.Pipeline()
				for i := first; i < min(n, first+batch); i++ {
					queue(p, i)
				}
				replies, _ := p.Exec(r.Context()) // each reply has its error
				for i, reply := range replies {
					if err := check(reply, first+i); err != nil {
						return err
					}
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		r.Fatal(err)
	}
}

// load runs transactions over two slots, one after the other, and rewrites keys in pipelines beside them. acked counts the transactions.
func (r *secureRing) load() (acked *atomic.Int64, stop func()) {
	acked = new(atomic.Int64)
	running, cancel := context.WithCancel(r.Context())
	var group errgroup.Group
	transactions, rewrites, rewritten := r.client("app", 1), r.client("app", 2), 0
	group.Go(func() (err error) {
		for i := 0; err == nil && running.Err() == nil; i++ {
			p := transactions.TxPipeline()
			p.Set(r.Context(), fmt.Sprint("load:", i), valueOf(i), 0)
			p.Incr(r.Context(), "count")
			if _, err = p.Exec(r.Context()); err == nil {
				acked.Add(1)
			}
		}
		return err
	})
	group.Go(func() (err error) {
		for err == nil && running.Err() == nil {
			p := rewrites.Pipeline()
			for range 20 {
				p.Set(r.Context(), "key:"+strconv.Itoa(rewritten%1000), valueOf(rewritten%1000), 0)
				rewritten++
			}
			_, err = p.Exec(r.Context())
		}
		return err
	})
	began := time.Now()
	return acked, sync.OnceFunc(func() {
		cancel()
		if err := group.Wait(); err != nil {
			r.Errorf("a write during the backup: %v", err)
		}
		r.Logf("the load rewrote %.0f keys a second", float64(rewritten)/time.Since(began).Seconds())
	})
}

func (r *secureRing) awaitAcked(acked *atomic.Int64, n int64) {
	r.Helper()
	(&site{T: r.T}).await("the load has run", func() bool { return acked.Load() >= n })
}
