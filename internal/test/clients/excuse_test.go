//go:build blackbox

package clients

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
)

// triedSlots is how many slots a demonstration uses. About a third of the pipelines that are spread at random lose an item.
const triedSlots = 60

// scattersOnRedis reports whether a library loses acknowledged pipelines on Redis Cluster when its map names a stopped primary.
// The slots move while they are empty and the client is idle, so Redis itself can lose nothing.
func scattersOnRedis(t *testing.T, l library) bool {
	s := startRedisSystem(t, 0)
	defer s.stop()
	d := l.connect(t, Cluster, s.primaries())
	leaver, heir := s.nodes[0], s.nodes[redisPrimaries-1] // the last node has the highest epoch, so its claims win
	var pipelines []Pipeline
	for _, key := range EvenKeys() {
		if len(pipelines) == triedSlots {
			break
		}
		if strings.HasPrefix(s.ask(leaver, "LLEN", key), "-MOVED") {
			continue
		}
		for _, n := range slices.Backward(s.nodes) {
			s.ask(n, "CLUSTER", "SETSLOT", strconv.Itoa(harness.SlotOf(strings.Trim(key, "{}"))), "NODE", s.id(heir))
		}
		pipelines = append(pipelines, Pipeline{Key: key, Fresh: true})
	}
	leaver.Stop()
	s.nodes = s.nodes[1:]
	lost := 0
	for _, p := range pipelines {
		_, err := d.run(t.Context(), p.Commands())
		length := strings.TrimSpace(s.ask(heir, "LLEN", p.Key))
		if err == nil && (length == ":0" || length == ":1") {
			lost++
		}
	}
	t.Logf("%s lost %d of %d pipelines on Redis Cluster", l.name, lost, len(pipelines))
	return lost > 0
}

// givesUpOnRedis reports whether a client of Redis Cluster stays broken after it has found each node dead once.
func givesUpOnRedis(t *testing.T, l library) bool {
	s := startRedisSystem(t, 0)
	defer s.stop()
	d := l.connect(t, Cluster, s.primaries())
	var commands [][]string
	for _, key := range EvenKeys()[:triedSlots] {
		commands = append(commands, []string{"LLEN", key})
	}
	_, err := d.run(t.Context(), commands)
	harness.Must(t, err)
	s.stop()
	for range s.nodes {
		_, _ = d.run(t.Context(), commands) // it finds at least one more node dead
	}
	for _, n := range s.nodes {
		n.Start()
	}
	s.awaitHealth()
	_, err = d.run(t.Context(), commands)
	t.Logf("%s after a restart of Redis Cluster: %v", l.name, err)
	return err != nil
}
