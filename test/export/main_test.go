//go:build blackbox

package export

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/compare"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// kit is the programs of one kind of server.
type kit struct{ target, server, cli, check string }

func redis7Kit(t *testing.T) kit {
	return kit{"redis7", harness.Tool(t, "redis-server"), harness.Tool(t, "redis-cli"), harness.Tool(t, "redis-check-rdb")}
}

// kits returns Redis 7.0, and the later servers that are installed.
func kits(t *testing.T) []kit {
	all := []kit{redis7Kit(t)}
	for _, later := range [][2]string{{"redis8", "REDIS_8"}, {"valkey9", "VALKEY"}} {
		if server := os.Getenv(later[1]); server != "" {
			stem := strings.TrimSuffix(server, "server")
			all = append(all, kit{later[0], server, stem + "cli", stem + "check-rdb"})
		} else {
			testenv.SkipPart(t, later[0], "needs the path of a server in "+later[1])
		}
	}
	return all
}

func newFile(t *testing.T) string { return filepath.Join(t.TempDir(), "dump.rdb") }

// fetch runs the client with --rdb or --functions-rdb, and returns the file.
func (k kit) fetch(t *testing.T, addr, option string) string {
	t.Helper()
	file := newFile(t)
	if out, err := exec.Command(k.cli, "-u", "redis://"+addr, option, file).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", k.cli, option, err, out)
	}
	return file
}

func (k kit) accepts(file string) bool { return exec.Command(k.check, file).Run() == nil }

// load checks a file, and returns the address of a server that has loaded it.
func (k kit) load(t *testing.T, file string) string {
	t.Helper()
	if out, err := exec.Command(k.check, file).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", k.check, err, out)
	}
	return harness.StartRedisProgram(t, k.server, "--dir", filepath.Dir(file), "--sanitize-dump-payload", "yes").Addr
}

// rondoExport runs rondo export, and returns its standard output and its messages.
func rondoExport(args ...string) (out []byte, said string, err error) {
	var messages bytes.Buffer
	cmd := exec.Command(os.Getenv("RONDO_BIN"), append([]string{"export"}, args...)...)
	cmd.Env, cmd.Stderr = []string{}, &messages
	out, err = cmd.Output()
	return out, messages.String(), err
}

// exported runs rondo export into a new file, and expects a message.
func exported(t *testing.T, message string, args ...string) string {
	t.Helper()
	file := newFile(t)
	if _, said, err := rondoExport(append(args, file)...); err != nil || !strings.Contains(said, message) {
		t.Fatalf("rondo export %v: %v, want %q in:\n%s", args, err, message, said)
	}
	return file
}

// notExported expects rondo export to fail with a message, and to leave nothing behind.
func notExported(t *testing.T, message string, args ...string) {
	t.Helper()
	file := newFile(t)
	_, said, err := rondoExport(append(args, file)...)
	if left, _ := os.ReadDir(filepath.Dir(file)); err == nil || !strings.Contains(said, message) || len(left) > 0 {
		t.Fatalf("rondo export %v: %v, left %v, want %q in:\n%s", args, err, left, message, said)
	}
}

func connect(t *testing.T, addr string, db int) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: addr, DB: db, Protocol: 2, ReadTimeout: time.Minute})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// same compares all data of two servers.
func same(t *testing.T, want, got string) {
	t.Helper()
	var servers []*endpoint.Server
	for _, addr := range []string{want, got} {
		s, err := endpoint.Open(t.Context(), endpoint.Endpoint{Addr: addr})
		must(t, err)
		defer s.Close()
		servers = append(servers, s)
	}
	report, err := compare.Run(t.Context(), servers[0], servers[1], compare.Options{Strict: true})
	if must(t, err); report.Differs() || report.Changing > 0 || report.Keys == 0 {
		var text strings.Builder
		must(t, report.Write(&text))
		t.Fatal(text.String())
	}
}

// send runs the commands that fill yields, in pipelines.
func send(t *testing.T, c *redis.Client, fill func(do func(args ...any))) {
	t.Helper()
	pipe, waiting := c.Pipeline(), 0
	flush := func() {
		_, err := pipe.Exec(t.Context())
		must(t, err)
		waiting = 0
	}
	fill(func(args ...any) {
		if pipe.Do(t.Context(), args...); waiting+len(args) > 2000 {
			flush()
		}
		waiting += len(args)
	})
	flush()
}

// addCollections adds a hash, a set, a sorted set and a list of n elements each, named by a prefix and their type.
func addCollections(do func(...any), prefix string, n int) {
	for from := 0; from < n; from += 500 {
		hash, set, zset, list := []any{"HSET", prefix + "hash"}, []any{"SADD", prefix + "set"}, []any{"ZADD", prefix + "zset"}, []any{"RPUSH", prefix + "list"}
		for i := from; i < min(from+500, n); i++ {
			name := "e" + strconv.Itoa(i)
			hash, set, zset, list = append(hash, name, i), append(set, name), append(zset, float64(i%977)/4, name), append(list, name)
		}
		for _, command := range [][]any{hash, set, zset, list} {
			do(command...)
		}
	}
}

// addStream adds a stream of n entries, of which some are deleted, trimmed, pending and acknowledged.
func addStream(do func(...any), key string, n int) {
	for i := 1; i <= n; i++ {
		do("XADD", key, fmt.Sprint(i, "-1"), "f"+strconv.Itoa(i/7%2), i)
	}
	do("XGROUP", "CREATE", key, "idle", "$")
	do("XGROUP", "CREATE", key, "g", "0")
	do("XGROUP", "CREATECONSUMER", key, "g", "lazy")
	for i := range 4 {
		do("XREADGROUP", "GROUP", "g", []string{"bob", "ann"}[i%2], "COUNT", min(n/5, 5000), "STREAMS", key, ">")
	}
	do("XACK", key, "g", "3-1")
	do("XDEL", key, "4-1")
	do("XTRIM", key, "MINID", "2")
}

const library = "#!lua name=shop\nredis.register_function('total', function() return 7 end)"

// fill gives a server data that Redis 7.0 can hold: every type in sizes around those of a first read and of a page.
func fill(t *testing.T, addr string) {
	send(t, connect(t, addr, 0), func(do func(...any)) {
		do("FUNCTION", "LOAD", library)
		for i := range 600 {
			do("SET", fmt.Sprint("key:", i), i)
		}
		for _, n := range []int{5, 64, 65, 1000, 2100} {
			addCollections(do, fmt.Sprint(n, ":"), n)
			do("EXPIRE", fmt.Sprint(n, ":set"), 5000)
		}
		for _, n := range []int{10, 300, 1400} {
			addStream(do, fmt.Sprint(n, ":stream"), n)
		}
		do("XGROUP", "CREATE", "empty stream", "g", "0", "MKSTREAM")
		do("LPOP", "2100:list", 70)
		do("HINCRBY", "2100:hash", "e7", 5)
		do("ZINCRBY", "2100:zset", 3, "e8")
		do("ZADD", "5:zset", "-inf", "")
		do("SET", "", "\x00\xff\r\n", "EX", 5000)
		do("INCRBY", "counter", -12)
		do("SETBIT", "paged", 3_000_000, 1)
		do("SET", "deleted", 1)
		do("DEL", "deleted")
	})
	send(t, connect(t, addr, 15), func(do func(...any)) { addCollections(do, "5:", 3) })
}
