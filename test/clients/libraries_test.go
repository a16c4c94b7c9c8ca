//go:build blackbox

package clients

import (
	"os"
	"regexp"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/java"
	"github.com/rondokv/rondo/test/testenv"
)

// clusterLibraries returns the libraries of TestFailover. It allows for a fault of a library only after showing it on Redis Cluster.
func clusterLibraries(t *testing.T) (libraries []library) {
	chosen, err := regexp.Compile(os.Getenv("FAILOVER_LIBRARIES"))
	harness.Must(t, err)
	node, glide := newModules(t.TempDir()), modulesOf("testdata/glide", t.TempDir())
	allKeys := []keyChoice{freshKeys, hotKeys}
	for _, row := range []struct {
		library
		install func(l *library) // sets connect, and the allowances
	}{
		{library{name: "go-redis"}, func(l *library) { l.connect = goRedisDriver }},
		{library{name: "rueidis"}, func(l *library) { l.connect = rueidisDriver }},
		{library{name: "ioredis"}, func(l *library) { l.connect = nodeDriver(t, node, "ioredis") }},
		{library{name: "node-redis"}, func(l *library) { l.connect = nodeDriver(t, node, "redis") }},
		// No transaction is nudged, so GLIDE waits for its own check of the map.
		{library{name: "atomic GLIDE", keepsAway: allKeys}, func(l *library) { l.connect = nodeDriver(t, glide, "@valkey/valkey-glide", "BATCH=atomic") }},
		{library{name: "non-atomic GLIDE", scatters: true}, func(l *library) {
			l.connect = nodeDriver(t, glide, "@valkey/valkey-glide")
			if scattersOnRedis(t, *l) {
				l.excused = []string{killed, returned, restarted, left} // a node stops or returns
			}
		}},
		{library{name: "redis-py", serial: true}, func(l *library) {
			l.connect = scriptDriver(testenv.Server(t, "REDIS_PYTHON"), "driver.py")
		}},
		// phpredis never dials a node again that it has found dead.
		{library{name: "phpredis", serial: true, keepsAway: allKeys}, func(l *library) {
			l.connect = phpDriver(t)
			if givesUpOnRedis(t, *l) {
				l.connect = phpDriver(t, "RENEW=1") // a new client when no node is left
			}
		}},
		// Jedis and Lettuce are not nudged, and do not reload a map that works.
		{library{name: "Jedis", keepsAway: allKeys}, func(l *library) { l.connect = javaDriver(t, java.Jedis, "JedisDriver", "commands") }},
		{library{name: "pipelined Jedis", keepsAway: allKeys}, func(l *library) {
			l.connect = javaDriver(t, java.Jedis, "JedisDriver", "pipelines")
			l.ignoresMoved = ignoresMovedOnRedis(t, *l)
			if l.ignoresMoved {
				l.connect = javaDriver(t, java.Jedis, "JedisDriver", "refreshing-pipelines")
			}
		}},
		{library{name: "Lettuce", keepsAway: allKeys}, func(l *library) { l.connect = javaDriver(t, java.Lettuce, "LettuceDriver") }},
		{library{name: "Redisson", oneClient: true}, func(l *library) { l.connect = javaDriver(t, java.Redisson, "RedissonDriver") }},
		{library{name: "Spring Boot", oneClient: true, keepsAway: allKeys}, func(l *library) { l.connect = javaDriver(t, java.Spring, "SpringDriver", "default") }},
		// keys() fails for some seconds when another client at the same IP address finds the returned node first.
		{library{name: "Jedis in Spring Boot", oneClient: true, alone: true}, func(l *library) {
			l.connect = javaDriver(t, java.Spring, "SpringDriver", "jedis-with-keys")
		}},
	} {
		if chosen.MatchString(row.name) {
			row.install(&row.library)
			libraries = append(libraries, row.library)
		}
	}
	if libraries == nil {
		t.Fatalf("FAILOVER_LIBRARIES=%s matches no library", chosen)
	}
	return libraries
}
