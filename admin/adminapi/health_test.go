package adminapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/datatype/object"
)

// ringOf returns a new ring of n nodes with one partition, which is on the first three. The nodes with the given numbers are down.
func ringOf(n int, down ...int) *Ring {
	p := &Ring{State: StateFormed, Self: "id1", Stage: "stable", Cleared: true, Partitions: 1, Replicas: min(n, 3), Copies: &maintain.Copies{Unchecked: 1, Silent: len(down)}}
	alive := map[object.NodeID]bool{}
	for i := 1; i <= n; i++ {
		alive[object.NodeID(i)] = true
		p.Members = append(p.Members, Member{ID: fmt.Sprint("id", i), Description: Description{Name: fmt.Sprint("n", i)}, Client: fmt.Sprint("h:", i), Alive: true})
	}
	for _, i := range down {
		alive[object.NodeID(i)], p.Members[i-1].Alive = false, false
	}
	p.CountPartitions(Replicas{Lists: [][]object.NodeID{[]object.NodeID{1, 2, 3}[:p.Replicas]}}, alive)
	return p
}

// fill fills the disks of the nodes with the given numbers.
func fill(nodes ...int) func(*Ring) {
	return func(p *Ring) {
		for i := range p.Members {
			p.Members[i].ID = fmt.Sprintf("%016x", i+1)
		}
		for _, i := range nodes {
			p.Members[i-1].Unwritable = DiskIsFull
		}
		p.CountUnwritable(Replicas{Lists: [][]object.NodeID{{1, 2, 3}}})
	}
}

// idle makes a change wait for the third node, and says for how long each node has moved nothing.
func idle(stage string, left uint32, seconds ...int64) func(*Ring) {
	return func(p *Ring) {
		p.Stage, p.Wait, p.Members[2].PartitionsLeft = stage, "waits for id3", left
		for i, s := range seconds {
			p.Members[i].MovesIdleSeconds = s
		}
	}
}

// announcing gives the first and the third node one address, and may change the third node further.
func announcing(addr string, change func(*Member)) func(*Ring) {
	return func(p *Ring) {
		p.Members[0].Client, p.Members[2].Client = addr, addr
		if change != nil {
			change(&p.Members[2])
		}
	}
}

func archiving(second Outbox) func(*Ring) {
	second.Reader = ArchiveReader
	return func(p *Ring) { p.Members[1].Outboxes = []Outbox{second} }
}

// feeding turns the feed on, and gives the second node an outbox.
func feeding(second Outbox, leaving bool) func(*Ring) {
	return func(p *Ring) {
		for i := range p.Members {
			p.Members[i].Outboxes = []Outbox{{Reader: "feed", State: ReaderOn}}
		}
		second.Reader = "feed"
		p.Members[1].Outboxes[0], p.Members[1].Leaving = second, leaving
	}
}

func TestJudge(t *testing.T) {
	for name, c := range map[string]struct {
		ring         *Ring
		change       func(p *Ring)
		verdict      Verdict
		settled      bool
		reason, next string // the end of the next step
	}{
		"a new ring":        {ringOf(3), nil, Healthy, true, "All 3 nodes are up.", ""},
		"a slow replica":    {ringOf(3), func(p *Ring) { p.Copies.Hinted = 1 }, Healthy, true, "All 3", ""},
		"closed and alone":  {&Ring{State: StateStandalone, Local: &Member{Alive: true, ClosedPartitions: 2}}, nil, NoQuorum, false, "2 partitions have no open copy", runWait},
		"a full applicant":  {ringOf(3), func(p *Ring) { p.Auto, p.Waiting = true, []Member{{ID: "id4", Unwritable: DiskIsFull}} }, Degraded, false, "cannot join: the disk is full", runWait},
		"a ring of one":     {ringOf(1), nil, Healthy, true, "standalone", ""},
		"a ring of two":     {ringOf(2), nil, Healthy, true, "only 2 copies, so QUORUM fails while a node is down", ""},
		"one of two":        {ringOf(2, 2), nil, NoQuorum, false, "Node n2 (h:2) is down.", runWait},
		"one of three":      {ringOf(3, 3), nil, Degraded, false, "Node n3 (h:3) is down.", runWait},
		"a minority":        {ringOf(3, 2, 3), nil, NoQuorum, false, "the network is split", runStatus + " --addr h:2"},
		"two have stopped":  {ringOf(3, 2, 3), func(p *Ring) { p.Members[1].State, p.Members[2].State = "left", "left" }, NoQuorum, false, "Nodes n2 and n3 are down.", runWait},
		"many are down":     {ringOf(20, 4, 5, 6, 7, 8, 9), nil, Degraded, false, "Nodes n4, n5, n6, n7 and 2 more are down.", runWait},
		"a suspect":         {ringOf(5, 4, 5), func(p *Ring) { p.Members[4].Doubt = "unheard" }, Degraded, false, "Node n4 (h:4) is down. Node n5 (h:5) is suspect: most", runWait},
		"a wrong clock":     {ringOf(3, 2), func(p *Ring) { p.Members[1].Doubt = DoubtClock }, Degraded, false, "its clock", runWait},
		"a slow clock":      {ringOf(3), func(p *Ring) { p.Members[1].ClockAheadMs = -60_001 }, Healthy, true, "n2 (h:2) has a clock that is 1m0s behind", "NTP on n2."},
		"a shared address":  {ringOf(3), announcing("h:9", nil), Degraded, false, "Nodes n1 and n3 announce the same address h:9", runList},
		"all on loopback":   {ringOf(3), announcing("127.0.0.1:9", nil), Healthy, true, "the same address 127.0.0.1:9", runList},
		"shared, upgrading": {ringOf(3), announcing("h:9", func(m *Member) { m.Version = "old" }), Healthy, true, "the same address", runList},
		"a load balancer":   {ringOf(3), announcing("h:9", func(m *Member) { m.NoClusterCommands = true }), Healthy, true, "All 3", ""},
		"founders not met":  {&Ring{State: StateForming, Founders: []string{"a", "b"}, Obstacles: []string{"Founder b: why."}}, nil, NoQuorum, false, "a and b. Founder b: why.", runWait},
		"a shared name":     {ringOf(3, 3), func(p *Ring) { p.Members[2].Name = "n1" }, Degraded, false, "Node id3 (h:3) is down.", runWait},
		"a tier is down":    {ringOf(3), func(p *Ring) { p.Members[1].Tier = TierUnreachable }, Degraded, false, "n2 (h:2) cannot reach the storage tier", "rondo admin tier"},
		"a busy feed":       {ringOf(3), feeding(Outbox{Records: 9, LagMs: 6000}, false), Healthy, true, "All 3", ""},
		"a late feed":       {ringOf(3), feeding(Outbox{LagMs: 61_000, Failure: "why"}, false), Degraded, false, "1m1s behind on n2. The latest error: why.", runWait},
		"a full outbox":     {ringOf(3), feeding(Outbox{Full: true}, false), Degraded, false, "n2 (h:2) has a full outbox", runWait},
		"a partial feed":    {ringOf(3), feeding(Outbox{State: ReaderOff}, false), Degraded, false, "n2 (h:2) has the feed turned off", "all nodes."},
		"a busy archive":    {ringOf(3), archiving(Outbox{LagMs: 20_000}), Healthy, true, "All 3", ""},
		"a late archive":    {ringOf(3), archiving(Outbox{LagMs: 61_000}), Healthy, true, "continuous backup is 1m1s behind on n2", ""},
		"a failed upload":   {ringOf(3), archiving(Outbox{Failure: "no space"}), Healthy, true, "upload the continuous backup: no space", ""},
		"an ended range":    {ringOf(3), archiving(Outbox{Full: true, RangeEnded: true}), Healthy, true, "range has ended", ""},
		"a stalled range":   {ringOf(3), archiving(Outbox{RestorableAgeMs: 90_000}), Healthy, true, "restorable time is 1m30s old", ""},
		"a pending range":   {ringOf(3), archiving(Outbox{RangePending: true}), Healthy, true, "cannot be restored yet", ""},
		"a former range":    {ringOf(3), archiving(Outbox{RangePending: true, RestorableAgeMs: 9000}), Healthy, true, "cannot be restored yet", ""},
		"no first backup":   {ringOf(3), archiving(Outbox{RangeMissing: true}), Healthy, true, "first backup", ""},
		"a late leave":      {ringOf(3), feeding(Outbox{Records: 1}, true), Healthy, false, "n2 (h:2) leaves once its outbox is empty", runWatch},
		"just killed":       {ringOf(3), func(p *Ring) { p.Members[1].Silent, p.Copies.Silent = true, 1 }, Degraded, false, "n2 (h:2) did not answer", runList},
		"still starting":    {ringOf(3), func(p *Ring) { p.Members[1].Starting = true }, Degraded, false, "n2 (h:2) is still starting", runWait},
		"a cut link":        {ringOf(3), func(p *Ring) { p.Members[1].Unreachable = []string{"id3"} }, Degraded, false, "n2 (h:2) cannot reach n3.", runList + " --addr h:2"},
		"a full disk":       {ringOf(3), func(p *Ring) { p.Members[2].Unwritable = "disk full" }, Degraded, false, "n3 (h:3) refuses writes: disk full.", runWait},
		"damaged files":     {ringOf(3), func(p *Ring) { p.Members[2].Damaged = true }, Degraded, false, "n3 (h:3) has damaged files", "scrub --watch"},
		"closed replicas":   {ringOf(3), func(p *Ring) { p.Members[2].ClosedPartitions = 1 }, Degraded, false, "n3 (h:3) cannot open some partitions.", runWait},
		"damaged rows":      {ringOf(3), func(p *Ring) { p.Copies.Damaged = 2 }, Degraded, false, "2 partitions have a copy with damaged rows", "scrub --watch"},
		"a backlog":         {ringOf(3), func(p *Ring) { p.Copies.Hinted, p.Copies.Backlog = 1, 1 }, Degraded, false, "1 partition has a copy that missed writes", runWait},
		"dropped hints":     {ringOf(3), func(p *Ring) { p.Copies.Apart = 1 }, Degraded, false, "until the next repair", "repair --watch"},
		"voters are lost": {ringOf(5, 4, 5), func(p *Ring) { p.Voters = []string{"id1", "id4", "id5"} },
			Degraded, false, "cannot change", "recover --help. Then wait: " + runWait},

		"a guessed time": {ringOf(3), func(p *Ring) { p.Members[1].TimeUnconfirmed = true }, Degraded, false, "n2 (h:2) refuses QUORUM", "NTP on all nodes. Then wait for the ring: " + runWait},
		"only guesses": {ringOf(5, 4, 5), func(p *Ring) {
			for i := range 3 {
				p.Members[i].TimeUnconfirmed = true
			}
		}, NoQuorum, false, "refuse QUORUM", runWait},
		"few corrections": {ringOf(3), func(p *Ring) { p.CorrectionsLeft = new(3) }, Healthy, true, "only 3 more times", "restore-keys --all"},
		"no correction": {ringOf(3), func(p *Ring) {
			p.CorrectionsLeft, p.Members[0].ClockAheadMs, p.Members[1].ClockAheadMs = new(0), -60_001, -60_001
		},
			Degraded, false, "time is 1m0s ahead of the clocks", "restore-keys --all"},

		"a move":       {ringOf(4), func(p *Ring) { p.Stage, p.Moving, p.Wait = "copying", 1, "waits for id4" }, Healthy, false, "under way: stage copying, 1 partition.", runWatch},
		"a stuck move": {ringOf(4, 4), func(p *Ring) { p.Stage, p.Wait = "copying", "waits for id4" }, Degraded, false, "stuck: it waits for n4. You can cancel", runWait},
		"a cleanup":    {ringOf(3), func(p *Ring) { p.Cleared, p.Clearing = false, 1 }, Healthy, false, "is ending", runWatch},
		"no report":    {ringOf(3), func(p *Ring) { p.Cleared = false }, Healthy, false, "not confirmed", ""},
		"about to join": {ringOf(3), func(p *Ring) { p.Auto, p.Waiting = true, []Member{{ID: "id9", Client: "h:9"}} },
			Healthy, false, "id9 (h:9) is about to join", runWatch},
		"a spare node": {ringOf(3), func(p *Ring) { p.Waiting = []Member{{ID: "id9", Client: "h:9"}} }, Healthy, true, "waits to be admitted", "ring plan"},

		"a slow disk":    {ringOf(3), func(p *Ring) { p.Members[2].Sickness = "disk-slow" }, Degraded, false, "n3 (h:3) is sick: its disk is much slower", "by itself: " + runWait},
		"a hanging disk": {ringOf(3, 3), func(p *Ring) { p.Members[2].Sickness = "disk-hanging" }, Degraded, false, "its disk does not answer", "replace the node. Then wait for the ring: " + runWait},
		"one is full":    {ringOf(3), fill(3), Degraded, false, "refuses writes", runWait},
		"two are full":   {ringOf(3), fill(2, 3), NoQuorum, false, "Reads and deletes still work", "on n2 and n3. Writes then resume automatically: " + runWait},
		"full and down":  {ringOf(3, 2), fill(3), NoQuorum, false, "Writes at QUORUM fail for 1 of 1", runWait},
		"full and apart": {ringOf(5), fill(3, 4, 5), Degraded, false, "refuse writes", runWait},

		"a stalled copy":    {ringOf(3), idle("copying", 1, 0, 0, 60), Degraded, false, "stalled: n3 made", "scrub --watch"},
		"a stalled cleanup": {ringOf(3), idle("stable", 1, 0, 0, 60), Degraded, false, "stalled: n3 made", "scrub --watch"},
		"a standstill":      {ringOf(3), idle("copying", 0, 60, 60, 60), Degraded, false, "stalled: n3 made", "scrub --watch"},
		"a long copy":       {ringOf(3), idle("copying", 1, 900, 900, 59), Healthy, false, "under way", runWatch},

		"a replacement": {ringOf(3, 3), func(p *Ring) { p.Auto, p.Waiting = true, []Member{{ID: "id9", Replaces: "id3"}} },
			Degraded, false, "waits to replace n3.", "node replace id3 id9"},
		"a mistyped replacement": {ringOf(3), func(p *Ring) { p.Waiting = []Member{{ID: "id9", Replaces: "x", ReplaceError: "no member"}} },
			Degraded, false, "waits to replace x, but no member.", runStatus},

		"a node without an answer": {ringOf(3), func(p *Ring) { p.Copies.Silent = 1 }, Degraded, false, "1 of the live members did not answer", runList},

		"standalone":          {&Ring{State: StateStandalone}, nil, Healthy, true, "standalone", ""},
		"standalone and full": {&Ring{State: StateStandalone, Local: &Member{Alive: true, Unwritable: "disk full"}}, nil, NoQuorum, false, "refuses writes", runWait},
		"forming":             {&Ring{State: StateForming, Founders: []string{"a:1", "b:1"}}, nil, NoQuorum, false, "founders: a:1 and b:1.", runWait},
		"waiting":             {&Ring{State: StateWaiting}, nil, NoQuorum, false, "waits to be admitted", runWait},
		"admitted":            {&Ring{State: StateFormed}, nil, NoQuorum, false, "is starting", runWait},
		"removed":             {&Ring{State: StateRemoved}, nil, NoQuorum, false, "no member", "health of the ring."},
	} {
		if c.change != nil {
			c.change(c.ring)
		}
		h := Judge(c.ring)
		if h.Verdict != c.verdict || h.Settled() != c.settled || !strings.Contains(strings.Join(h.Reasons, " "), c.reason) ||
			!strings.HasSuffix(h.Next, c.next) || c.next == "" && h.Next != "" {
			t.Errorf("%s: %+v", name, h)
		}
	}
}

func TestManyObstaclesAreCounted(t *testing.T) {
	p := &Ring{State: StateWaiting}
	for i := range 100 {
		p.Obstacles = append(p.Obstacles, fmt.Sprint("Member ", i, " has no link to this node."))
	}
	if reasons := Judge(p).Reasons; len(reasons) != 5 || !strings.HasPrefix(reasons[4], "97 more causes") {
		t.Error(reasons)
	}
}

// Node 3 is down, so each further fault costs a partition its quorum.
func TestOnlyServingReplicasCount(t *testing.T) {
	type ids = []object.NodeID
	alive := map[object.NodeID]bool{1: true, 2: true}
	for name, c := range map[string]struct {
		replicas               Replicas
		quorum, minority, dead int
	}{
		"no further fault":       {Replicas{}, 2, 0, 0},
		"a closed copy":          {Replicas{Closed: map[object.NodeID][]int{2: {1}}}, 1, 1, 0},
		"two closed copies":      {Replicas{Closed: map[object.NodeID][]int{1: {1}, 2: {0, 1}}}, 0, 1, 1},
		"closed on no replica":   {Replicas{Closed: map[object.NodeID][]int{4: {0, 1}}}, 2, 0, 0},
		"a new replica has died": {Replicas{Moving: map[int]ids{0: {1, 3, 4}, 1: {1, 2, 4}}}, 1, 1, 0},
	} {
		var p Ring
		c.replicas.Lists = []ids{{1, 2, 3}, {1, 2, 3}}
		p.CountPartitions(c.replicas, alive)
		if p.Quorum != c.quorum || p.Minority != c.minority || p.Dead != c.dead {
			t.Errorf("%s: %d with a quorum, %d with a minority, %d dead", name, p.Quorum, p.Minority, p.Dead)
		}
	}
}

func TestJudgeNamesADiskAtItsLimit(t *testing.T) {
	cluster := ringOf(3)
	cluster.Members[1].DiskIsLimit = true
	for _, p := range []*Ring{cluster, {State: StateStandalone, Local: &cluster.Members[1]}} {
		if h := Judge(p); h.Verdict != Healthy || !strings.Contains(strings.Join(h.Reasons, " "), "n2 (h:2) is limited by the disk") {
			t.Errorf("%+v", h)
		}
	}
}

func TestFirstPeerIsWarnedOf(t *testing.T) {
	warns := func(p *Ring) bool { return strings.Contains(strings.Join(Judge(p).Reasons, " "), PortAdvice) }
	one, three := ringOf(1), ringOf(3)
	three.Waiting = []Member{{ID: "new"}}
	if warns(one) || warns(three) {
		t.Error("a warning without a first peer")
	}
	one.Waiting, three.Grown = three.Waiting, true
	if !warns(one) || !warns(three) {
		t.Error("no warning of the first peer")
	}
	one.Members[0].NoClusterCommands = true
	if warns(one) {
		t.Error("a warning with cluster.commands: false")
	}
}
