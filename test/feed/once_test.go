//go:build blackbox

package feed

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// Each client writes its own keys, and a list that many clients share. The length in the reply to a push gives the position of its event.
func TestOnce(t *testing.T) {
	const streams, hotKeys = 4, 3
	onBoth(t, func(t *testing.T, nodes []*harness.Node) {
		configure(t, nodes[0], "feed.streams", strconv.Itoa(streams), "feed.db", feedDB)
		var mu sync.Mutex
		want, pushes := make(map[key]string), make(map[string]map[int]string)
		var clients sync.WaitGroup
		for i := range harness.Number(t, "FEED_CLIENTS", 2000, 60) {
			c, hot := connect(t, nodes[i/hotKeys%len(nodes)].Forward), fmt.Sprint("hot", i%hotKeys)
			clients.Go(func() {
				for round := range forms() {
					form, push := forms()[(i+round)%len(forms())], []string{"lpush", "rpush"}[i/5%2]
					replies := send(c, form, split(fmt.Sprintf("SET a%[1]d 1; INCR a%[1]d; RENAME a%[1]d b%[1]d; APPEND b%[1]d x", i)))
					replies = append(replies, send(c, form, split(fmt.Sprintf("SETNX {%[1]s}once 1; %[2]s %[1]s x", hot, push)))...)
					length, err := strconv.Atoi(strings.TrimPrefix(replies[len(replies)-1].Value(), ":"))
					for _, r := range replies {
						if err != nil || !r.OK() {
							t.Errorf("client %d, %s: %v", i, form, replies)
							return
						}
					}
					mu.Lock()
					if pushes[hot] == nil {
						pushes[hot] = make(map[int]string)
					}
					pushes[hot][length] = push
					mu.Unlock()
				}
			})
			want[key{"0", fmt.Sprint("a", i)}] = strings.Repeat(" set incrby rename_from", len(forms()))[1:]
			want[key{"0", fmt.Sprint("b", i)}] = strings.Repeat(" rename_to append", len(forms()))[1:]
		}
		clients.Wait()
		for hot, byLength := range pushes {
			events := make([]string, len(byLength))
			for i := range events {
				events[i] = byLength[i+1]
			}
			want[key{"0", hot}], want[key{"0", "{" + hot + "}once"}] = strings.Join(events, " "), "set"
		}
		awaitDelivery(t, nodes)
		feed := newConsumer(t, nodes[0], streams)
		entries := feed.rest(t)
		harness.Must(t, checkEqual(byKey(entries), want))
		checkPlaces(t, entries, streams)
		t.Logf("%d events", len(entries))
		testenv.FullOnly(t, "takeover", func() {
			if late, err := feed.read(8 * time.Second); err != nil || len(late) > 0 {
				t.Errorf("%d more entries after the replicas could take over: %v", len(late), err)
			}
		})
	})
}

// checkPlaces checks that each entry is in the stream of its slot, and that the stamps of each key rise.
func checkPlaces(t *testing.T, entries []entry, streams int) {
	stamps := make(map[key]string)
	for _, e := range entries {
		if stream := harness.SlotOf(e.name) * streams / harness.Slots; e.stream != stream || e.stamp <= stamps[e.key] {
			t.Fatalf("%+v: want stream %d and a stamp above %s", e, stream, stamps[e.key])
		}
		stamps[e.key] = e.stamp
	}
}
