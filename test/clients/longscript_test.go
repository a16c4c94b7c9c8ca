//go:build blackbox

package clients

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// longElements is more than the row of a key packs.
const longElements = 3000

// longScripts use a long sorted set z, a list l, a set s and a hash h, of which KEYS names one. Each goes on to what it has just changed.
var longScripts = []string{
	`return redis.call('zrange', K..'z', 1000, 1003, 'withscores')`,
	`return redis.call('zrangebyscore', K..'z', 100, '+inf', 'limit', 1500, 3)`,
	`return {redis.call('zpopmin', K..'z', 3), redis.call('zpopmax', K..'z'), redis.call('zcard', K..'z')}`,
	`redis.call('zadd', K..'z', 1500.5, 'new') return {redis.call('zrank', K..'z', 'new'), redis.call('zrange', K..'z', 1495, 1499)}`,
	`for i = 1, 20 do redis.call('zincrby', K..'z', 5000, redis.call('zrange', K..'z', 0, 0)[1]) end return redis.call('zrevrange', K..'z', 0, 4)`,
	`return {redis.call('zremrangebyrank', K..'z', 10, 40), redis.call('zremrangebyscore', K..'z', 2000, 2100), redis.call('zcount', K..'z', 0, 3000)}`,
	`return {redis.call('zrangestore', K..'part', K..'z', 500, 700), redis.call('zrange', K..'part', 0, 2), redis.call('del', K..'part')}`,
	`return {redis.call('lindex', K..'l', 1500), redis.call('lrange', K..'l', -3, -1), redis.call('llen', K..'l')}`,
	`local t = {} for i = 1, 30 do t[i] = redis.call('lpop', K..'l') redis.call('rpush', K..'l', t[i]) end return {t, redis.call('lrange', K..'l', -31, -29)}`,
	`return {redis.call('linsert', K..'l', 'before', 'e1700', 'new'), redis.call('lpos', K..'l', 'new'), redis.call('lrem', K..'l', 1, 'new')}`,
	`redis.call('lset', K..'l', 900, 'set') redis.call('ltrim', K..'l', 100, -100) return {redis.call('llen', K..'l'), redis.call('lindex', K..'l', 800)}`,
	`for i = 1, 10 do redis.call('lmove', K..'l', K..'moved', 'left', 'right') end return redis.call('lrange', K..'moved', 0, -1)`,
	`return {#redis.call('smembers', K..'s'), redis.call('srem', K..'s', 'e7', 'e8'), redis.call('scard', K..'s'), redis.call('sismember', K..'s', 'e9')}`,
	`return {redis.call('hincrby', K..'h', 'e100', 5), #redis.call('hgetall', K..'h'), redis.call('hdel', K..'h', 'e100'), redis.call('hlen', K..'h')}`,
	`return redis.call('sort', K..'l', 'alpha', 'limit', 50, 3)`,
	`return {redis.call('del', K..'z', K..'l', K..'s', K..'h'), redis.call('exists', K..'z')}`,
}

// TestScriptsOnLongCollections runs scripts over collections that have a row for each element at every node of a ring, while others use keys of
// the same partition. The replies are those of a redis-server.
func TestScriptsOnLongCollections(t *testing.T) {
	oracle := harness.Dial(t, harness.StartRedis(t).Addr)
	ring := harness.StartRing(t, 3, harness.Options{Flags: []string{"--operation-timeout", "10s"}}) // the machine may be busy; a hang is longer
	for i, n := range ring.Nodes {
		c, other := harness.Dial(t, n.Forward), harness.Dial(t, ring.Nodes[(i+1)%3].Forward)
		prefix := "{long" + strconv.Itoa(i) + "}"
		for _, to := range []*harness.Conn{oracle, c} {
			for from := 0; from < longElements; from += 500 {
				z, l, s, h := []string{"ZADD", prefix + "z"}, []string{"RPUSH", prefix + "l"}, []string{"SADD", prefix + "s"}, []string{"HSET", prefix + "h"}
				for e := from; e < from+500; e++ {
					name := "e" + strconv.Itoa(e)
					z, l, s, h = append(z, strconv.Itoa(e), name), append(l, name), append(s, name), append(h, name, strconv.Itoa(e))
				}
				for _, words := range [][]string{z, l, s, h} {
					to.Do(words...)
				}
			}
		}
		for _, source := range longScripts {
			words := []string{"EVAL", "local K = KEYS[1] " + source, "1", prefix}
			want := oracle.Do(words...)
			began := time.Now()
			if got := c.Do(words...); got != want {
				t.Errorf("node %d: %s\ngives %.300q\nwant  %.300q", i+1, source, got, want)
			}
			t.Logf("node %d: %v for %.60s", i+1, time.Since(began).Round(time.Millisecond), source)
			if reply := other.Do("INCR", prefix+"n"); !strings.HasPrefix(reply, ":") { // the partition is free again
				t.Errorf("INCR after %s: %s", source, reply)
			}
		}
		if got, want := other.Do("GET", prefix+"n"), fmt.Sprint(len(longScripts)); !strings.Contains(got, want) {
			t.Errorf("%s others wrote, want %s", got, want)
		}
	}
}
