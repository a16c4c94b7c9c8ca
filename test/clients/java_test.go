//go:build blackbox

package clients

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/java"
)

// TestJava runs the checks of each Java library with a plain client and with a cluster client, on a standalone node and on clusters.
// BLACKBOX_SUBJECT=redis puts Redis in place of the standalone node.
func TestJava(t *testing.T) {
	type target struct{ name, client, addr string }
	standalone := startSubject(t)
	targets := []target{{"standalone", "plain", standalone[Forward]}, {"standalone", "cluster", standalone[Cluster]}}
	for _, size := range ringSizes() {
		node, name := startSteadyRing(t, size).Nodes[0], fmt.Sprintf("%d_nodes", size)
		targets = append(targets, target{name, "plain", node.Forward}, target{name, "cluster", node.Clients})
	}
	for _, l := range []struct {
		name    string
		library java.Library
	}{{"Jedis", java.Jedis}, {"Lettuce", java.Lettuce}, {"Redisson", java.Redisson}, {"Spring", java.Spring}} {
		t.Run(l.name, func(t *testing.T) {
			program := compileJava(t, l.library, l.name+"Checks", "Checks", "Output")
			for _, target := range targets {
				t.Run(target.name+"/"+target.client, func(t *testing.T) {
					p := &probe{addr: target.addr, name: l.name + "-" + target.client, errors: map[string]error{}}
					version := runScript(t, p, "", program.Command("clients."+l.name+"Checks", target.client)...)
					steps := slices.Sorted(maps.Keys(p.errors))
					t.Logf("%s %s: %s", l.name, version, strings.Join(steps, ", "))
					for _, step := range steps {
						if err := p.errors[step]; err != nil {
							t.Errorf("%s: %v", step, err)
						}
					}
				})
			}
		})
	}
}

// TestRedissonSubscriptions checks the setting that the manual gives for Redisson's cluster client. With the default,
// REDISSON_SHARDED=AUTO, Redisson 4.8 drops the shard subscriptions of slots that move to another primary.
func TestRedissonSubscriptions(t *testing.T) {
	const objects = 12 // of each kind, so that each node has some
	program := compileJava(t, java.Redisson, "RedissonSubscriptions", "Output")
	s := startRondoSystem(t, 3)
	mode := cmp.Or(os.Getenv("REDISSON_SHARDED"), "OFF")
	argv := program.Command("clients.RedissonSubscriptions", append([]string{mode, strconv.Itoa(objects)}, s.primaries()...)...)
	input, output := startProgram(t, exec.CommandContext(t.Context(), argv[0], argv[1:]...))
	watcher := harness.Dial(t, s.ring.Nodes[1].Forward)
	for round, e := range []struct {
		phase string
		event func()
	}{{killed, s.kill}, {returned, s.revive}} {
		var ready struct{}
		harness.Must(t, output.Decode(&ready))
		harness.Until(t, harness.Patience, "all waiters have subscribed", func() bool {
			pattern := fmt.Sprintf("*{lock%d:*", round)
			return strings.Count(watcher.Do("PUBSUB", "CHANNELS", pattern)+watcher.Do("PUBSUB", "SHARDCHANNELS", pattern), "{lock") == objects
		})
		e.event()
		lasting(redissonScan + time.Second) // the subscriptions must also survive Redisson's reaction
		_, err := fmt.Fprintln(input)
		harness.Must(t, err)
		var broken struct{ Stale, Asleep int }
		harness.Must(t, output.Decode(&broken))
		if broken.Stale+broken.Asleep > 0 {
			t.Fatalf("%s: %d of %d local caches stay stale, and %d lock waiters stay asleep", e.phase, broken.Stale, objects, broken.Asleep)
		}
	}
}

// redissonScan is the time between two of Redisson's looks at the slot map.
const redissonScan = 5 * time.Second
