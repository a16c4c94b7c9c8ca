//go:build blackbox

package clients

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// triedSlots is how many slots a demonstration uses. About a third of the pipelines that are spread at random lose an item.
const triedSlots = 60

// scattersOnRedis reports whether a library loses acknowledged pipelines on Redis Cluster when its map names a stopped primary.
// The slots move while they are empty and the client is idle, so Redis itself can lose nothing.
func scattersOnRedis(t *testing.T, l library) bool {
	s := startRedisSystem(t, 0)
	defer s.stop()
	d := l.connect(t, Cluster, s.primaries())
	pipelines, heir := s.moveEmptySlots(triedSlots)
	s.nodes[0].Stop()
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

// ignoresMovedOnRedis reports whether a library's pipelines on Redis Cluster keep failing with MOVED after their slot has moved.
func ignoresMovedOnRedis(t *testing.T, l library) bool {
	s := startRedisSystem(t, 0)
	defer s.stop()
	d := l.connect(t, Cluster, s.primaries())
	pipelines, _ := s.moveEmptySlots(1)
	var err error
	for range 10 {
		_, err = d.run(t.Context(), pipelines[0].Commands())
	}
	t.Logf("%s after a slot of Redis Cluster has moved: %v", l.name, err)
	return err != nil && strings.Contains(err.Error(), "MOVED")
}

// moveEmptySlots moves slots of the first node to the heir, and returns a pipeline for each slot.
func (s *redisSystem) moveEmptySlots(count int) (pipelines []Pipeline, heir *harness.Redis) {
	heir = s.nodes[redisPrimaries-1] // the last node has the highest epoch, so its claims win
	for _, key := range EvenKeys() {
		if len(pipelines) == count {
			break
		}
		if strings.HasPrefix(s.ask(s.nodes[0], "LLEN", key), "-MOVED") {
			continue
		}
		for _, n := range slices.Backward(s.nodes) {
			s.ask(n, "CLUSTER", "SETSLOT", strconv.Itoa(harness.SlotOf(strings.Trim(key, "{}"))), "NODE", s.id(heir))
		}
		pipelines = append(pipelines, Pipeline{Key: key, Fresh: true})
	}
	return pipelines, heir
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
