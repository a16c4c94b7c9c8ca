//go:build blackbox

package ringwide

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testcert"
)

const (
	// slowScript takes some tens of milliseconds. Scripts have no spaces, since trial.do splits commands there.
	slowScript = "for--[[]]i=1,5e6--[[]]do--[[]]end--[[]]"
	hash       = "DEL k; HSET k aa 1 bb 2; OBJECT ENCODING k"
	sortedSet  = "DEL k; ZADD k 1 aa 2 bb; OBJECT ENCODING k"
	splitMulti = "CONFIG RESETSTAT; MULTI; SET a 1; SET b 1; EXEC; INFO everything"
)

func standaloneChecks() checks {
	return checks{
		"hash-max-listpack-entries": replies("1", hash, "hashtable"),
		"hash-max-listpack-value":   replies("1", hash, "hashtable"),
		"zset-max-listpack-entries": replies("1", sortedSet, "skiplist"),
		"zset-max-listpack-value":   replies("1", sortedSet, "skiplist"),
		"set-max-intset-entries":    replies("1", "DEL k; SADD k 1 2; OBJECT ENCODING k", "hashtable"),
		"busy-reply-threshold":      replies("1", "EVAL "+slowScript+" 0", "-ERR"),
		"script-max-memory":         replies("1mb", "EVAL return#string.rep('x',4e6) 0", "memory"),
		"maxmemory":                 replies("1", "SET k v", "-OOM"),
		"acl-pubsub-default":        replies("allchannels", "ACL SETUSER u reset; ACL GETUSER u", "&*"),
		"acllog-max-len":            replies("1", "ACL LOG RESET; AUTH a x; AUTH b x; ACL LOG", "*1\r\n"),
		"latency-monitor-threshold": replies("1", "EVAL "+slowScript+" 0; LATENCY LATEST", "command"),
		"proto-max-bulk-len":        replies("1mb", "GETBIT k 1000000000", "-ERR"),
		"tracking-table-max-keys":   checkTrackedKeys,
		"latency-tracking":          replies("no", "CONFIG RESETSTAT; PING; LATENCY HISTOGRAM ping", "*0\r\n"),

		"feed.max-bytes":      checkFeedLimit,
		"feed.expired-values": checkExpiredValues,

		"latency-tracking-info-percentiles": replies("12.5", "PING; INFO latencystats", "_ping:p12.5="),
		"slowlog-log-slower-than": func(x *trial) {
			x.set("-1")
			replies("0", "ECHO marker; SLOWLOG GET", "marker")(x)
		},
		"slowlog-max-len": func(x *trial) {
			x.configure("slowlog-log-slower-than", "0")
			replies("1", "PING; PING; SLOWLOG LEN", ":1\r")(x)
		},
		"requirepass": func(x *trial) {
			x.causes("secret", func() bool { return strings.HasPrefix(x.dial().Do("GET", "k"), "-NOAUTH") })
		},
		"maxclients": func(x *trial) {
			x.set("1")
			x.receives(x.dial(), "max number of clients")
		},
		"client-query-buffer-limit": func(x *trial) {
			x.configure("proto-max-bulk-len", "1mb")
			part := strings.Repeat("v", 900<<10)
			x.causes("1mb", func() bool {
				reply := x.dial().Do("MSET", "a", part, "b", part, "c", part, "d", part, "e", part)
				return strings.Contains(reply, "larger than client-query-buffer-limit")
			})
		},
		"client-output-buffer-limit": func(x *trial) {
			x.conn.Do("SET", "k", strings.Repeat("v", 2<<20))
			x.causes("1mb", func() bool { return x.closes(harness.AppendCommand(nil, "GET", "k")) })
		},
		"maxmemory-clients": func(x *trial) {
			x.causes("1mb", func() bool {
				return strings.Contains(x.dial().Do("SET", "k", strings.Repeat("v", 3<<20)), "maxmemory-clients")
			})
		},
		"timeout":           closesAfter("1", ""),
		"command-timeout":   closesAfter("100ms", "*2\r\n"),
		"write-timeout":     checkWriteTimeout,
		"tcp-keepalive":     checkKeepAlive,
		"log.level":         checkLogLevel,
		"maxmemory-policy":  checkPolicy,
		"maxmemory-samples": checkSamples,
		"tls.cert":          func(x *trial) { x.replaceCertificate() },
		"tls.key":           func(x *trial) { x.replaceCertificate() },
		"tls.client-ca": func(x *trial) {
			cert, trust := x.replaceCertificate()
			x.causes(cert, func() bool { return x.pingTLS(trust) != nil })
		},
	}
}

// overlapsOverwrites checks that pipelined SETs share no transaction when their order is normal.
func overlapsOverwrites(x *trial) {
	x.causes("normal", func() bool {
		x.do("CONFIG RESETSTAT")
		err := x.conn.Send([]byte("SET a 1\r\nSET b 1\r\nSET c 1\r\nSET d 1\r\n"))
		for i := 0; i < 4 && err == nil; i++ {
			_, err = x.conn.Receive()
		}
		return err == nil && strings.Contains(x.do("INFO everything"), "spanning_transactions:0\r")
	})
}

func clusterChecks() checks {
	return checks{
		"consistency.read":      replies("ALL", "CONSISTENCY", "read\r\n$3\r\nALL"),
		"consistency.write":     replies("ONE", splitMulti, "transactions_over_slots:1"),
		"multi-by-slot":         replies("yes", splitMulti, "transactions_over_slots:1"),
		"pipeline-order":        overlapsOverwrites,
		"sync-transactions":     checkSyncTransactions,
		"transaction-max-keys":  replies("2", "MSETNX a 1 b 2 c 3", "transaction-max-keys"),
		"transaction-max-bytes": replies("1kb", "DEL a b; MSETNX a 1 b "+strings.Repeat("v", 2000), "transaction-max-bytes"),
		"transaction-max-time":  replies("10ms", "EVAL redis.call('incr','a')"+slowScript+"redis.call('incr','b') 0", "transaction-max-time"),
		"keyspaces":             replies(`[{prefix: "lock:", level: LINEAR}]`, "AT QUORUM SET lock:1 v", "only at LINEAR"),
		"proto-max-bulk-len":    checkBulkLimit,
		"close-on-timeout":      checkCloseOnTimeout,
		"notify-keyspace-events": func(x *trial) {
			c := x.dial()
			c.Do("SUBSCRIBE", "__keyevent@0__:set")
			x.do("SET early v")
			x.set("E$")
			x.do("SET late v")
			x.receives(c, "late")
		},
	}
}

// checkSyncTransactions counts syncs. With two nodes, each node syncs each transaction.
func checkSyncTransactions(x *trial) {
	const transactions = 100
	syncs := func() float64 {
		count, err := x.nodes[0].Metric("rondo_store_syncs_total", "")
		if err != nil {
			x.Fatal(err)
		}
		return count
	}
	synced := func() bool {
		before := syncs()
		for range transactions {
			want(x.T, x.conn, "+OK", "MSET", "{k}a", "1", "{k}b", "1")
		}
		return syncs()-before >= transactions
	}
	await(x.T, "transactions are synced", synced)
	x.set("no")
	if synced() {
		x.Fatal("transactions are still synced")
	}
}

func (x *trial) receives(c *harness.Conn, text string) {
	x.Helper()
	got, err := c.Receive()
	if !strings.Contains(string(got), text) {
		x.Fatalf("got %q, want %q: %v", got, text, err)
	}
}

// closesAfter returns the check that a timeout closes a client which stops after some bytes.
func closesAfter(value, sent string) func(*trial) {
	return func(x *trial) {
		x.set(value)
		if !x.closes([]byte(sent)) {
			x.Fatal("the connection stays open")
		}
	}
}

// checkWriteTimeout leaves a reply unread that is longer than the sockets and the output limit. It holds a snapshot.
func checkWriteTimeout(x *trial) {
	fields, value := []string{"HSET", "long"}, strings.Repeat("v", 5000)
	for i := range 4000 {
		fields = append(fields, strconv.Itoa(i), value)
	}
	x.conn.Do(fields...)
	x.conn.Do("CONFIG", "SET", "client-output-buffer-limit", "1mb")
	x.set("100ms")
	err := x.dial().Send([]byte("HGETALL long\r\n"))
	if err != nil {
		x.Fatal(err)
	}
	await(x.T, "the client is closed", func() bool { return strings.Contains(x.do("INFO everything"), "closed_output_buffer_limit:1") })
}

// checkKeepAlive reads the timer of the node's socket from Linux: 00 is none, and 02 is the keep-alive timer.
func checkKeepAlive(x *trial) {
	for value, timer := range map[string]string{"0": "00", "77": "02"} {
		x.set(value)
		c := x.dial()
		c.Do("PING")
		_, server := harness.HostPort(x, c.RemoteAddr().String())
		_, client := harness.HostPort(x, c.LocalAddr().String())
		line := regexp.MustCompile(fmt.Sprintf(`:%04X \w+:%04X 01 \S+ %s:`, server, client, timer))
		await(x.T, "the socket has the timer "+timer, func() bool {
			sockets, err := os.ReadFile("/proc/net/tcp")
			if err != nil {
				x.Skip(err)
			}
			return line.Match(sockets)
		})
	}
}

func checkLogLevel(x *trial) {
	depth := 70000
	x.causes("error", func() bool {
		depth++
		x.configure("list-compress-depth", fmt.Sprint(depth)) // a ring-wide value is logged at the level info
		return x.nodes[0].Logged(fmt.Sprint("ring=", depth)) == 0
	})
}

func checkPolicy(x *trial) {
	x.do("SET k v")
	x.configure("maxmemory", "1")
	want(x.T, x.conn, "-OOM", "SET", "other", "v")
	x.set("allkeys-random")
	await(x.T, "the key is evicted", func() bool { return x.do("DBSIZE") == ":0\r\n" })
}

// With one sample eviction has no choice, so it also takes the keys that expire last.
// It must evict far more keys than its pool has candidates from the earlier value.
func checkSamples(x *trial) {
	x.configure("maxmemory-policy", "volatile-ttl")
	x.set("10")
	x.causes("1", func() bool {
		x.configure("maxmemory", "0")
		want(x.T, x.conn, "$-1", "EVAL", "for i = 10000, 19999 do redis.call('setex', i, i * 100, string.rep('v', 1000)) end", "0")
		x.configure("maxmemory", "6000kb")
		evicted := regexp.MustCompile(`^:[1-6]\d{3}\r`)
		await(x.T, "keys are evicted", func() bool { return evicted.MatchString(x.do("DBSIZE")) })
		left := strings.Count(x.do("KEYS 1[89]???"), "$")
		x.Logf("%d of the last 2,000 keys are left", left)
		return left < 1800
	})
}

// replaceCertificate sets a new certificate and key, and expects that the node uses them.
func (x *trial) replaceCertificate() (cert string, trust *x509.CertPool) {
	cert, key, trust := testcert.SelfSigned(x.T)
	x.configure("tls.cert", cert, "tls.key", key)
	err := x.pingTLS(trust)
	if err != nil {
		x.Fatal(err)
	}
	return cert, trust
}

func (x *trial) pingTLS(trust *x509.CertPool) error {
	c := tls.Client(x.dial().Conn, &tls.Config{RootCAs: trust, ServerName: "localhost"})
	_, err := io.WriteString(c, "PING\r\n")
	if err == nil {
		_, err = c.Read(make([]byte, 1))
	}
	return err
}

// checkBulkLimit sends the same writes to both nodes, so one node forwards them.
func checkBulkLimit(x *trial) {
	want(x.T, x.conn, "-ERR", "SETBIT", "k", "9000000", "1")
	x.set("2mb")
	for _, n := range x.nodes {
		c := harness.Dial(x, n.Forward)
		want(x.T, c, "+OK", "SET", "k", strings.Repeat("v", 1100000))
		want(x.T, c, ":1100001", "APPEND", "k", "v")
		want(x.T, c, ":1200001", "SETRANGE", "k", "1200000", "v")
		want(x.T, c, ":0", "SETBIT", "k", "10000000", "1")
		want(x.T, c, ":0", "EVAL", "return redis.call('setbit', KEYS[1], 11000000, 1)", "1", "k")
	}
}

func checkCloseOnTimeout(x *trial) {
	x.set("yes")
	tries := 0
	await(x.T, "a write has timed out", func() bool {
		tries++
		key := fmt.Sprint("k", tries)
		if x.do("SET "+key+" v") != "+OK\r\n" {
			return false
		}
		x.nodes[1].Signal(syscall.SIGSTOP)
		defer x.nodes[1].Signal(syscall.SIGCONT)
		return x.closes(harness.AppendCommand(nil, "SET", key, "w"))
	})
}

// checkTrackedKeys waits for each count, because flushes and a lower limit invalidate keys in the background.
func checkTrackedKeys(x *trial) {
	tracks := func(count string) func() bool {
		return func() bool {
			return strings.Contains(x.do("CLIENT TRACKING ON; GET a; GET b; GET c; GET d; INFO stats"), "tracking_total_keys:"+count+"\r")
		}
	}
	await(x.T, "four keys are tracked", tracks("4"))
	x.set("1")
	await(x.T, "one key is tracked", tracks("1"))
}

// feedAfter turns the feed on, sends some commands, and returns the feed's entries once they have a text.
func (x *trial) feedAfter(commands, text string) (entries string) {
	x.configure("feed.db", "15")
	x.do(commands)
	await(x.T, "the feed has the entry", func() bool {
		entries = x.do("SELECT 15; XRANGE rondo:feed:0 - +")
		x.do("SELECT 0")
		return strings.Contains(entries, text)
	})
	return entries
}

func checkFeedLimit(x *trial) {
	key := strings.Repeat("k", 40<<10)
	x.causes("64kb", func() (trimmed bool) {
		for _, end := range []string{"first", "second", "third"} {
			key += "+"
			trimmed = strings.Count(x.feedAfter("SET "+key+end+" v", key+end), key[:40<<10]) < 3
		}
		return trimmed
	})
}

func checkExpiredValues(x *trial) {
	key := "k"
	x.causes("1kb", func() bool {
		key += "k"
		return strings.Contains(x.feedAfter("SET "+key+" last-value PX 50", fmt.Sprintf("expired\r\n$2\r\ndb\r\n$1\r\n0\r\n$3\r\nkey\r\n$%d\r\n", len(key))), "last-value")
	})
}
