package whole_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole"
)

// Flushes, expiry and eviction are no transactions, but must work without the permission of a dead node.
func TestUpkeepWithOneDead(t *testing.T) {
	for name, story := range map[string]func(*whole.Cluster, *whole.Client){
		"flush": flushBesideDead, "expiry": expireBesideDead, "eviction": evictBesideDead,
	} {
		t.Run(name, func(t *testing.T) {
			whole.Run(t, whole.Options{}, func(c *whole.Cluster) { story(c, c.NewClient("client", c.Node(0))) })
		})
	}
}

// upkeepKeys is so many that the dead node is the first replica of some keys.
const upkeepKeys = 300

func setKeys(client *whole.Client, prefix string, valueAndOptions ...any) {
	for i := range upkeepKeys {
		client.Must("SET", append([]any{fmt.Sprint(prefix, i)}, valueAndOptions...)...)
	}
}

// The first flush finds no fence, and the second flush finds the fences of the writes before it.
func flushBesideDead(c *whole.Cluster, client *whole.Client) {
	setKeys(client, "old", "v")
	c.Node(2).Kill()
	time.Sleep(untilDead)
	expectReply(c, client, "OK", "FLUSHALL")
	expectReply(c, client, "0", "DBSIZE")
	setKeys(client, "new", "v")
	expectReply(c, client, fmt.Sprint(upkeepKeys), "DBSIZE")
	expectReply(c, c.NewClient("other", c.Node(1)), "OK", "FLUSHDB")
	expectReply(c, client, "0", "DBSIZE")
	expectReply(c, client, "OK", "SET last v")

	c.Node(2).Start()
	c.AwaitHealthy()
	expectReply(c, c.NewClient("returned", c.Node(2)), "1", "AT ALL DBSIZE")
}

// No client reads the keys, so only the sweep can remove them.
func expireBesideDead(c *whole.Cluster, client *whole.Client) {
	setKeys(client, "old", "v", "EX", 10)
	c.Node(2).Kill()
	time.Sleep(untilDead)
	setKeys(client, "new", "v", "EX", 5)
	expectReply(c, client, "1", "PERSIST old0")
	counters := []*whole.Client{client, c.NewClient("other", c.Node(1))}
	c.Await("the expiry of all other keys", 20*time.Second, func() error {
		expired := 0
		for _, stats := range counters {
			_, rest, _ := strings.Cut(whole.Text(stats.Must("INFO", "stats")), "\nexpired_keys:")
			count, _, _ := strings.Cut(rest, "\r")
			n, err := strconv.Atoi(count)
			c.Check(err)
			expired += n
		}
		return failUnless(expired == 2*upkeepKeys-1, "%d keys have expired", expired)
	})
	expectReply(c, client, "1", "DBSIZE")
}

func evictBesideDead(c *whole.Cluster, client *whole.Client) {
	const valueBytes, limit = 10_000, 1 << 20
	value := strings.Repeat("v", valueBytes)
	setKeys(client, "old", value)
	client.Must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	c.Node(2).Kill()
	time.Sleep(untilDead)
	client.Must("CONFIG", "SET", "maxmemory", limit)
	fits := func() error {
		keys := whole.Number(client.Must("DBSIZE"))
		return failUnless(keys > 0 && keys*valueBytes <= limit, "%d keys remain", keys)
	}
	c.Await("the eviction of old keys", 20*time.Second, fits)
	setKeys(client, "new", value)
	c.Await("the eviction of new keys", 20*time.Second, fits)
}
