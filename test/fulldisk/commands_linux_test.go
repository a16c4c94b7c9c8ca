//go:build blackbox

package fulldisk

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// In these commands, @ stands for a prefix of the keys.
const setUp = "MSET @a 1 @b 1 @c 1 @d 1 @e 1 @f 1 @g 1 @i 1 @j 1 {@}a 1 {@}b 1 {@}c 1 @kept 1; HSET @h a 1 b 2 c 3; RPUSH @l a b c d e f; SADD @s a b; " +
	"ZADD @z 1 a 2 b 3 c; XADD @x 1 a 1; XADD @x 2 a 1; XADD @x 3 a 1; XGROUP CREATE @x g 0"

var whenFull = []struct{ commands, want string }{
	{"DEL @a; UNLINK @b @c; GETDEL @d; DEL @none", ":1 :2 $1 1 :0"},
	{"HDEL @h a; HLEN @h", ":1 :2"},
	{"LPOP @l; RPOP @l; LTRIM @l 1 -1; LREM @l 0 d; LLEN @l", "$1 a $1 f +OK :1 :2"},
	{"BLPOP @l 1", "$1 c"},
	{"BLPOP @none 0.01", "*-1"},
	{"SREM @s a; SPOP @s", ":1 $1 b"},
	{"ZPOPMIN @z; ZREMRANGEBYSCORE @z 2 2; ZCARD @z", "*2 $1 a $1 1 :1 :1"},
	{"XREADGROUP GROUP g c COUNT 1 STREAMS @x >; XACK @x g 1; XDEL @x 1; XTRIM @x MAXLEN 1; XLEN @x", ":1 :1 :1 :1"},
	{"PEXPIRE @e 1", ":1"},
	{"MULTI; DEL {@}a; DEL {@}b; EXEC", "*2 :1 :1"},
	{"MULTI; DEL @f; DEL @g; EXEC", "*2 :1 :1"},
	{"EVAL return(redis.call('del',unpack(KEYS))) 1 {@}c", ":1"},
	{"EVAL return(redis.call('del',unpack(KEYS))) 2 @i @j", ":2"},
	{"SET @new 1", "-MISCONF"},
	{"SETBIT @new 9999999 1", "-MISCONF"},
	{"INCR @kept", "-MISCONF"},
	{"XADD @x * a 1", "-MISCONF"},
	{"RENAME @kept @new", "-MISCONF"},
	{"MULTI; DEL @kept; SET {@kept}new 1; EXEC", "-MISCONF"},
	{"RPUSH @l x; RPUSH @l y; LPOP @l; RPUSH @l z", "$1 e -MISCONF"},
	{"HSET @h n 1; HDEL @h b; HINCRBY @h c 1", ":1 -MISCONF"},
	{"GET @kept; EXISTS @a @b @c @d @f @g @i @j @new", "$1 1 :0"},
}

// TestCommands runs each kind of delete and some other writes while all disks are below the reserve.
func TestCommands(t *testing.T) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			t.Parallel()
			c := start(t, size, 200)
			levels := []string{"QUORUM", "ONE", "ALL", "LINEAR"}
			c.want("CONSISTENCY WRITE ALL", "+OK")
			for _, prefix := range append(levels, "down", "downLINEAR") {
				c.want(strings.ReplaceAll(setUp, "@", prefix), "3-0 +OK")
			}
			c.setReserve("250mb", size)
			for _, level := range levels {
				c.runAll(level, level)
			}
			if size > 1 {
				c.kill()
			}
			c.runAll("LINEAR", "downLINEAR")
			c.runAll("QUORUM", "down")
			c.await("the expired keys are removed", func() bool { return c.do("DBSIZE") == ":24" })
			c.want("CONFIG SET maxmemory-policy allkeys-random maxmemory 1", "+OK")
			c.await("keys are evicted", func() bool { return !strings.Contains(c.do("INFO stats"), "evicted_keys:0 ") })
			c.want("CONFIG SET maxmemory 0; FLUSHDB; FLUSHALL; DBSIZE", "+OK +OK +OK :0")
			c.setReserve("auto", 0)
			c.await("a write succeeds", func() bool { return c.do("SET k v") == "+OK" })
		})
	}
}

// A node reads even if its disk has no free byte, but /quorumz then sends clients to other nodes.
func TestLastBytes(t *testing.T) {
	t.Parallel()
	c := start(t, 3, 200)
	c.want("AT ALL SET k v", "+OK")
	c.setReserve("10gb", 3)
	c.want("DEL k", "deletes are refused too")
	<-time.After(4 * time.Second) // the clocks need new ceilings
	c.want("GET k", "$1 v")
	if !c.passesProbe() {
		t.Error("/quorumz fails at a node that reads")
	}
	if err := os.WriteFile(filepath.Join(c.nodes[0].Dir, "other"), make([]byte, 200<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
	c.await("/quorumz fails", func() bool { return !c.passesProbe() })
}

// passesProbe reports whether the first node answers /quorumz with 200.
func (c *cluster) passesProbe() bool {
	req, err := http.NewRequestWithContext(c.Context(), http.MethodGet, "http://"+c.nodes[0].Admin+"/quorumz", nil)
	if err != nil {
		c.Fatal(err)
	}
	reply, err := http.DefaultClient.Do(req)
	if err != nil {
		c.Fatal(err)
	}
	_ = reply.Body.Close() // only the status counts
	return reply.StatusCode == http.StatusOK
}

func (c *cluster) want(commands, want string) {
	c.Helper()
	if got := c.do(commands); !strings.Contains(got, want) {
		c.Errorf("%s\n got %s\nwant %s", commands, got, want)
	}
}

func (c *cluster) runAll(level, prefix string) {
	c.want("CONSISTENCY WRITE "+level, "+OK")
	for _, step := range whenFull {
		if level == "ONE" { // only a read of all replicas is sure to see such a write
			c.want("CONSISTENCY READ ALL", "+OK")
		}
		c.want(strings.ReplaceAll(step.commands, "@", prefix), step.want)
	}
	c.want("CONSISTENCY READ QUORUM", "+OK")
}

// setReserve changes disk.reserve on the running nodes, and waits until so many nodes are full.
func (c *cluster) setReserve(value string, full int) {
	for _, n := range c.nodes {
		if !n.Running() {
			continue
		}
		if got := harness.Dial(c, n.Forward).Do("CONFIG", "SET", "disk.reserve", value); !strings.Contains(got, "OK") {
			c.Fatal(got)
		}
	}
	c.await("the reserve is in force", func() bool { return c.full() == full })
}

// Clients of the only full node, and of the other nodes, get no error from the moment when the disk is full.
func TestOneFullNode(t *testing.T) {
	for name, left := range map[string]int64{"below the reserve": 40 << 20, "last megabyte": 1 << 20} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := start(t, 3, 200)
			healthy := &cluster{T: t, client: harness.Dial(t, c.nodes[1].Forward)}
			healthy.client.Timeout = patience
			c.fillFirst(left)
			var fullAt time.Time
			for i := 0; !t.Failed() && (fullAt.IsZero() || time.Since(fullAt) < 4*time.Second); i++ { // the clock needs new ceilings
				for _, step := range besideFullNode {
					[]*cluster{c, healthy}[i%2].want(strings.ReplaceAll(step.commands, "@", fmt.Sprint(i, ":")), step.want)
				}
				if fullAt.IsZero() && c.full() == 1 {
					fullAt = time.Now()
				}
			}
			c.want("AT ALL SET k v", "-MISCONF")
		})
	}
}

var besideFullNode = []struct{ commands, want string }{
	{"SET @a 1; INCR @n; INCR @n; GET @a; MGET @a @n", "+OK :1 :2 $1 1 *2 $1 1 $1 2"},
	{"BLPOP @l 0.001; RPUSH @l x y; BLPOP @l 1; LPOP @l", "$1 x $1 y"},
	{"BLPOP @none 0.001", "*-1"},
	{"MULTI; INCR {@}a; INCR {@}b; EXEC", "*2 :1 :1"},
	{"EVAL return(redis.call('incr',KEYS[1])+redis.call('incr',KEYS[2])) 2 @x @y", ":2"},
	{"RENAME @a @b; DEL @b; AT LINEAR GET @n", "+OK :1 $1 2"},
}

// fillFirst leaves so many bytes free on the disk of the first node.
func (c *cluster) fillFirst(left int64) {
	f, err := os.Create(filepath.Join(c.nodes[0].Dir, "other"))
	harness.Must(c.T, err)
	size := int64(c.freeMB()[0])<<20 - left
	harness.Must(c.T, errors.Join(syscall.Fallocate(int(f.Fd()), 0, 0, size), f.Close()))
}
