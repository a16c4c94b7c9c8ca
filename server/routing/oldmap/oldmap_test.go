package oldmap

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/routing/redirect"
	"github.com/rondokv/rondo/server/routing/topology"
)

// trio is the ledgers of the nodes 1 to 3, which always agree on the map.
type trio struct {
	t         *testing.T
	now       time.Duration
	caution   Caution
	ledgers   [4]Ledger
	recorders [4]redirect.Recorder
	histories [4]*redirect.History
}

func (c *trio) tick() int64 {
	c.now += time.Second
	return c.now.Milliseconds()
}

func (c *trio) down(failed ...object.NodeID) {
	v := topology.View{Version: uint64(c.tick()), Lists: [][]object.NodeID{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}}}
	for _, id := range v.Lists[0] {
		v.Members = append(v.Members, topology.Member{Node: id, Host: "node", Port: 1, Failed: slices.Contains(failed, id)})
	}
	for _, v.Self = range v.Lists[0] {
		t, err := topology.New(v)
		if err != nil {
			c.t.Fatal(err)
		}
		c.histories[v.Self] = c.recorders[v.Self].Observe(t, c.now)
	}
}

func (c *trio) fetch(host string, at int) {
	c.ledgers[at].HandOut(Question{Host: host}, c.histories[at].Map, c.tick())
}

func (c *trio) want(host, want string) {
	c.t.Helper()
	nodes, answers := Primaries(c.histories[1].Map), map[object.NodeID][]byte{}
	for _, id := range nodes {
		answers[id] = c.ledgers[id].Answer(Question{Host: host}.Encode(), c.histories[id], c.now)
	}
	v := Judge(nodes, answers, c.caution)
	if got := fmt.Sprint("missing ", v.Missing, " unseen ", v.Unseen, " stand-ins ", v.StandIns); got != want {
		c.t.Errorf("%s: %s, want %s", host, got, want)
	}
}

func TestRecordsOutliveTheirNode(t *testing.T) {
	c := &trio{t: t}
	c.down(3)
	c.fetch("idle", 1)
	c.fetch("shared", 1)
	c.down()
	c.fetch("shared", 1)
	c.fetch("new", 1)
	c.ledgers[2].Answer(c.ledgers[1].TakeNews(), c.histories[2], c.now)
	c.fetch("new", 1)
	if news := c.ledgers[1].TakeNews(); news != nil {
		t.Errorf("the same map again is news: %x", news)
	}
	c.ledgers[3].Merge(c.ledgers[2].Answer(RequestCopy(), c.histories[2], c.now))
	c.ledgers[1], c.ledgers[2] = Ledger{}, Ledger{}
	c.want("idle", "missing [3] unseen [3] stand-ins [1 2]")
	var older Connection
	c.ledgers[2].Track(&older, "shared", 0)
	c.caution = UntilClosed
	c.want("shared", "missing [3] unseen [] stand-ins [1 2]")
	c.want("new", "missing [] unseen [] stand-ins [1 2 3]")
}

func TestStrayCommandsShowAnOldMap(t *testing.T) {
	const current, old = "missing [] unseen [] stand-ins [1 2 3]", "missing [3] unseen [] stand-ins [1 2]"
	c := &trio{t: t}
	c.down()
	for _, host := range []string{"plain", "shared"} {
		c.ledgers[1].Route(host, 3, c.now)
	}
	c.ledgers[2].Route("shared", 2, c.now)
	c.fetch("shared", 2)
	c.want("shared", old)
	c.want("plain", current)
	c.now += grace
	c.want("shared", current)
}

func TestVerdictsAfterReturn(t *testing.T) {
	const current, doubtful, old = "missing [] unseen [] stand-ins [1 2 3]", "missing [3] unseen [] stand-ins [1 2]", "missing [3] unseen [3] stand-ins [1 2]"
	c := &trio{t: t}
	c.down()
	c.fetch("early", 1)
	c.down(3)
	c.down()
	c.want("early", current) // no map has lacked the node

	c.down(3)
	for _, host := range []string{"idle", "reloads", "redirected"} {
		c.fetch(host, 1)
	}
	c.now += time.Hour
	c.down()
	c.fetch("reloads", 2)
	c.ledgers[3].Visit("redirected", c.histories[3].Map, c.tick())
	for _, want := range []string{doubtful, current} {
		c.want("idle", old)
		for _, host := range []string{"early", "reloads", "redirected", "stranger"} {
			c.want(host, want)
		}
		c.now += grace
	}
}

func TestClientsShareAnAddress(t *testing.T) {
	c := &trio{t: t}
	wantMissingFrom := func(host string, least Caution) {
		t.Helper()
		for c.caution = UntilFound; c.caution <= UntilClosed; c.caution++ {
			if c.caution < least {
				c.want(host, "missing [] unseen [] stand-ins [1 2 3]")
			} else {
				c.want(host, "missing [3] unseen [] stand-ins [1 2]")
			}
		}
	}
	var closes, reloads, early Connection
	track := func(conn *Connection, host string) { c.ledgers[2].Track(conn, host, c.histories[2].Map.Version) }
	c.down()
	c.fetch("early", 1)
	track(&early, "early")
	track(&closes, "shared")
	c.down(3)
	track(&reloads, "shared")
	c.fetch("shared", 1)
	c.down()
	c.fetch("shared", 1)
	c.now += time.Hour
	wantMissingFrom("early", UntilClosed+1)
	for _, least := range []Caution{UntilListed, UntilClosed} {
		c.ledgers[3].List("shared", c.histories[3], c.now)
		wantMissingFrom("shared", least)
		c.now += grace
	}
	c.ledgers[2].Release(&closes)
	wantMissingFrom("shared", UntilClosed)
	track(&reloads, "shared")
	wantMissingFrom("shared", UntilClosed+1)

	for _, conn := range []*Connection{&closes, &reloads, &early} {
		c.ledgers[2].Release(conn)
	}
	if open := c.ledgers[2].open; len(open) > 0 {
		t.Errorf("closed connections are still counted: %v", open)
	}
}

func TestEveryPrimaryWasMissing(t *testing.T) {
	c := &trio{t: t}
	for _, id := range []object.NodeID{2, 3, 1} {
		c.down(id)
		c.fetch(fmt.Sprint("lacks", int(id)), int(id)%3+1)
	}
	c.down()
	c.want("stranger", "missing [1 2 3] unseen [] stand-ins [2]")
	c.want("lacks2", "missing [1 2 3] unseen [2] stand-ins [3]")
}

func TestLedgerIsLimited(t *testing.T) {
	var l Ledger
	one := topology.NewRingOfOne(1, topology.Member{Node: 1, ID: "a"}).Topology()
	const active = 1000
	for i := range active {
		l.HandOut(Question{Host: fmt.Sprint("active", i)}, one, 2)
	}
	for i := range maxHosts + 1 {
		l.HandOut(Question{Host: fmt.Sprint(i)}, topology.NewRingOfOne(1, topology.Member{Node: object.NodeID(i), ID: "a"}).Topology(), 1)
	}
	if len(l.hosts) != maxHosts || len(l.handouts) != maxHandouts {
		t.Errorf("%d hosts and %d maps", len(l.hosts), len(l.handouts))
	}
	for i := range active {
		if l.hosts[fmt.Sprint("active", i)] == nil {
			t.Fatal("an active address was dropped before an idle address")
		}
	}
}
