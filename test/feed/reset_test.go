//go:build blackbox

package feed

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

func newScene(t *testing.T, nodes []*harness.Node) scene {
	return scene{t, nodes, connect(t, nodes[0].Forward), newConsumer(t, nodes[0], 1)}
}

func TestReset(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, nodes []*harness.Node) {
		s := newScene(t, nodes)
		configure(t, nodes[0], "feed.db", feedDB)
		s.do("SET first 1")
		s.want(s.entries(), "first set") // the first start has no gap
		s.begun()
	})
}

// The feed is off for one life of the node, and no command changes the setting.
func TestResetAfterRestartWithoutFeed(t *testing.T) {
	t.Parallel()
	n := harness.StartRondo(t, patient())
	cursors := []string{"0-0"}
	life := func(db string) scene {
		n.Stop()
		n.StartWith("--feed.db", db, "--feed.streams", "1")
		s := newScene(t, []*harness.Node{n})
		s.feed.cursors = cursors
		s.do("SET k v")
		return s
	}
	for range 2 { // a restart alone leaves no gap
		s := life(feedDB)
		s.want(s.entries(), "k set")
	}
	life("off")
	s := life(feedDB)
	s.want(s.afterReset(), "k set")
}

// afterReset waits for a reset, and returns the other entries. Only resets may break the chain of prev, and they must.
func (s scene) afterReset() (entries []entry) {
	isReset := func(e entry) bool { return e.event == "reset" && e.key == key{feedDB, "rondo:feed:0"} }
	read := func() {
		more, err := s.feed.read(100 * time.Millisecond)
		harness.Must(s.T, err)
		entries = append(entries, more...)
	}
	awaitDelivery(s.T, s.nodes)
	harness.Until(s.T, harness.Patience, "a reset", func() bool {
		read()
		return slices.ContainsFunc(entries, isReset)
	})
	read()
	for _, e := range entries {
		if e.gap != isReset(e) {
			s.Errorf("wrong prev: %+v", e)
		}
	}
	s.Logf("%d resets", count(entries, "reset"))
	return slices.DeleteFunc(entries, isReset)
}

// begun turns the feed on while commands are blocked or queued.
func (s scene) begun() {
	configure(s.T, s.nodes[0], "feed.db", "off")
	var blocked []*harness.Conn
	for _, command := range split("BLPOP a no 0; BLMOVE b c LEFT LEFT 0; BZPOPMIN z 0") {
		c := harness.Dial(s.T, s.nodes[0].Forward)
		harness.Must(s.T, c.Send(harness.AppendCommand(nil, command...)))
		blocked = append(blocked, c)
	}
	harness.Until(s.T, harness.Patience, "blocked clients", func() bool { return strings.Contains(s.do("INFO clients").Text, "blocked_clients:3") })
	s.do("SET before 1; MULTI; RPUSH a x; RPUSH b x; ZADD z 1 x")
	configure(s.T, s.nodes[len(s.nodes)-1], "feed.db", feedDB)
	s.do("EXEC")
	for _, c := range blocked {
		_, err := c.Receive()
		harness.Must(s.T, err)
	}
	s.want(s.afterReset(), "a rpush lpop del", "b rpush lpop del", "c lpush", "z zadd zpopmin del")
}
