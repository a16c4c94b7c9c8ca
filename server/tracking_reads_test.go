package server

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/internal/tracking"
)

// trackedScripts replaces the names of scripts in a test's commands with their sources.
func trackedScripts() *strings.Replacer {
	return strings.NewReplacer("$get", "return redis.call('get', 'k')", "$incr", "return redis.call('incr', 'k')",
		"$set", "return redis.call('set', KEYS[1], redis.call('get', KEYS[2]) or 1)", "$both", "redis.call('incr', 'k') return redis.call('get', 'k')")
}

// allKeys stands for an invalidation of all keys.
const allKeys = "*"

// invalidations sends commands, which are separated by '|', in one batch. It returns the keys of the invalidations that come before the
// reply to a later PING.
func (c *client) invalidations(commands string) (keys []string) {
	c.t.Helper()
	for _, batch := range [][]string{strings.Split(commands, "|"), {"PING"}} {
		var out []byte
		for _, command := range batch {
			words := strings.Fields(command)
			for i := range words {
				words[i] = trackedScripts().Replace(words[i])
			}
			out = append(out, encode(words...)...)
		}
		c.send(out)
		for left := len(batch); left > 0; {
			v, err := c.read()
			switch {
			case err != nil:
				c.t.Fatal(err)
			case v.Kind != resp.KindPush:
				left--
			case v.Elems[1].Kind != resp.KindArray:
				keys = append(keys, allKeys)
			default:
				for _, key := range v.Elems[1].Elems {
					keys = append(keys, key.Str)
				}
			}
		}
	}
	return keys
}

// After each of these reads of k, the client hears of the next write, or was told to forget k already.
func TestEveryReadIsTracked(t *testing.T) {
	cases := []string{
		"ON|GET k|CLIENT TRACKING ON NOLOOP",
		"ON|EVAL $get 1 k",
		"ON|EVAL $get 0",
		"ON|EVAL_RO $get 1 k",
		"ON|EVAL_RO $get 0",
		"ON|FCALL get 1 k",
		"ON|FCALL_RO get 0",
		"ON|MULTI|EVAL $get 1 k|EXEC",
		"ON|MULTI|EVAL $get 0|EXEC",
		"ON|MULTI|EVAL $incr 1 k|GET k|EXEC",
		"ON|MGET a k b",
		"ON|MULTI|MGET a k b|EXEC",
		"ON NOLOOP|SET k 1|GET k",
		"ON NOLOOP|MULTI|SET k 1|GET k|EXEC",
		"ON NOLOOP|EVAL $both 1 k",
		"OFF|MULTI|CLIENT TRACKING ON|GET k|EXEC",
		"ON|MULTI|CLIENT TRACKING OFF|CLIENT TRACKING ON|MGET a k|EXEC",
		"ON OPTIN|CLIENT CACHING YES|EVAL $get 1 k",
		"ON OPTIN|CLIENT CACHING YES|CLIENT TRACKING ON OPTIN|GET k",
		"ON OPTIN|MULTI|CLIENT CACHING YES|GET k|EXEC",
		"ON OPTOUT|CLIENT CACHING NO|NOSUCH|GET k",
		"ON OPTOUT|CLIENT CACHING NO|GET|GET k",
		"ON OPTOUT|MULTI|GET k|CLIENT CACHING NO|EXEC",
	}
	for nodes, replicas := range map[int]int{1: 1, 5: 3} {
		runVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w := newTown(t, nodes, replicas)
			w.dial(0).want(`"lib"`, "FUNCTION", "LOAD",
				"#!lua name=lib\nredis.register_function{function_name='get', flags={'no-writes'}, callback=function() return redis.call('get', 'k') end}")
			for i, r := range w.servers {
				for _, commands := range cases {
					c, writer := r.resp3(r.forward), w.dial(0)
					early := c.invalidations("CLIENT TRACKING " + commands)
					writer.want("OK", "AT", "ALL", "SET", "k", "2")
					if !slices.Contains(early, "k") {
						if got, err := c.read(); err != nil || show(got) != forgetK {
							t.Fatalf("node %d, %s: got %s, %v; want %s", i+1, commands, show(got), err, forgetK)
						}
					}
					c.invalidations("CLIENT TRACKING OFF")
				}
			}
		})
	}
}

func TestScriptsTrackOnlyTheirReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c, w := r.resp3(r.cluster), r.dialCluster()
		got := c.invalidations("CLIENT TRACKING ON|EVAL $incr 1 k|CLIENT TRACKING ON OPTIN|EVAL $get 1 k")
		w.want("OK", "SET", "k", "1")
		if got = append(got, c.invalidations("PING")...); len(got) > 0 {
			t.Errorf("invalidated %v", got)
		}
	})
}

func TestBroadcastKeepsItsPrefixes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c, w := r.resp3(r.cluster), r.dialCluster()
		c.want("OK", "CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "a")
		c.want("OK", "CLIENT", "TRACKING", "ON", "BCAST")
		c.want("OK", "CLIENT", "TRACKING", "ON", "BCAST")
		c.want(`{"flags" <"on" "bcast"> "redirect" :0 "prefixes" ["" "a"]}`, "CLIENT", "TRACKINGINFO")
		c.want("-ERR Prefix 'b' overlaps with an existing prefix ''. Prefixes for a single client must not overlap.", "CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "b")
		w.want("OK", "SET", "k", "1")
		c.next(forgetK)
	})
}

func TestTrackingTableHasALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(o *Options) { o.Settings.TrackingMaxKeys = 100 })
		c := r.resp3(r.forward)
		commands := "CLIENT TRACKING ON"
		for i := range 1000 {
			commands += "|GET " + strconv.Itoa(i)
		}
		forgotten := len(c.invalidations(commands))
		if keys := r.dialForward().info("tracking_total_keys"); keys != "100" || forgotten != 900 {
			t.Errorf("%s keys are tracked, %d were invalidated", keys, forgotten)
		}
		r.configure(func(s *Settings) { s.TrackingMaxKeys = 10 })
		eventually(t, "the lower limit", func() bool { return r.dialForward().info("tracking_total_keys") == "10" })
	})
}

func TestTrackerKeepsNothingOfThePast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var spy trackerSpy
		r := newRig(t, spy.install)
		stays, goes, w := r.resp3(r.forward), r.resp3(r.forward), r.dialForward()
		stays.want("OK", "CLIENT", "TRACKING", "ON")
		for range 20 {
			w.want("OK", "SET", "k", "1", "EX", "1000")
			stays.invalidations("GET k")
		}
		goes.want("OK", "CLIENT", "TRACKING", "ON")
		keys := []string{"EXISTS", "k"}
		for i := range 3 * 1024 { // more keys than the tracker removes at a time
			keys = append(keys, strconv.Itoa(i))
		}
		goes.want(":1", keys...)
		_ = goes.conn.Close()
		tr := spy.trackers[0]
		eventually(t, "the end of the connection", func() bool { return tr.Clients() == 1 })
		left := tr.Stats()
		if left.Keys != 1 || left.Copies != 1 || left.Expiring != 1 {
			t.Errorf("%d keys, %d copies, %d expiries", left.Keys, left.Copies, left.Expiring)
		}
	})
}

// trackerSpy collects the trackers that servers register with their nodes.
type trackerSpy struct{ trackers []*tracking.Tracker }

func (s *trackerSpy) install(o *Options) { o.Node = spiedNode{o.Node.(*cluster.Node), s} }

type spiedNode struct {
	*cluster.Node
	spy *trackerSpy
}

func (n spiedNode) WatchRows(w cluster.RowWatch) {
	n.spy.trackers = append(n.spy.trackers, w.(*tracking.Tracker))
	n.Node.WatchRows(w)
}
