package sim

import (
	"fmt"
	"strconv"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	product "github.com/rondokv/rondo/server/command"
)

// class is what a key is used for.
type class uint8

const (
	classText class = iota
	classCounter
	classHash
	classSiblings
	classTally
	classQueue // a list
	classBoard // a sorted set
	classStream
	classDocument
	classFilter
	classRoster
	classStrict
	classFeed // a stream of the change feed
)

// forVisitors reports whether only visitors act on the keys of the class.
func (c class) forVisitors() bool { return c >= classStream }

func (c class) String() string {
	return [...]string{"text", "counter", "hash", "siblings", "tally", "queue", "board", "stream", "document", "filter", "roster", "strict", "feed"}[c]
}

// fields is how many elements the keys of class hash use.
const fields = 4

// keyPlan is one key of a run.
type keyPlan struct {
	class  class
	shape  shape // of a strict key
	name   []byte
	slot   object.Slot
	resets bool // a counter that is also set and deleted
	expire bool // operations with expiries are among those on the key
	brief  bool // many of them, and short ones
	down   bool // a counter from which is also taken away
	counts bool // a hash of a group, whose fields are counters
	paged  bool // a hash whose fields are the pages of a string
	group  int  // its number in registerPlan.groups, from 1 on; 0: none

	db uint8 // see plan.addKey

	receipts bool // its writes are recovered as on a real node
	silent   bool // the change feed does not cover it
}

func (k *keyPlan) ref() object.KeyRef { return object.KeyRef{DB: k.db, Name: k.name} }

// plan is everything about a run that is drawn before it begins.
type plan struct {
	seed uint64
	featureSet
	profile  Profile
	emphasis emphasis
	members  []ring.Node // that found the cluster
	spares   []ring.Node // that may come later
	replicas int
	slots    int // a partition

	keys       []keyPlan
	common     int   // so many of the keys are for clients, the others for workers, groups, visitors and recipes
	idle       []int // the keys of the recipes of rounds
	strict     []int // the keys of class strict
	recovered  int   // the first of the three keys of the recipe failover
	cacheKeys  int   // the last so many keys are a cache
	workers    int
	clients    int
	ops        int
	levels     []quorum.Choice // drawn from, with weights
	weights    []int
	sameLevels bool // reads and writes of one operation at one level
	grid       Time // clients act at multiples of it, so that things happen at one instant
	think      Time
	deadline   Time
	hurried    float64 // share of operations with a very short deadline
	multi      float64 // share of operations on several keys
	scripts    float64 // share of operations that are scripts
	retry      float64
	slides     bool    // clients turn from one key to the next
	unasked    bool    // see areRivals
	flush      float64 // share of operations that flush the database
	blind      bool    // most writes do not look
	padded     bool    // some values are large enough to be packed

	codec    bool    // messages cross the network as bytes
	frozen   bool    // check that messages stay as they were sent
	copyRows bool    // Host.Get copies
	release  bool    // the partitions of a node take turns in one dynamo.Workspace, and release it after each step
	offers   float64 // the share of inputs that are offered to the fast path

	netMin, netMean Time
	loss, repeat    float64
	tail            float64 // share of messages that are late
	tailMean        Time
	syncMean        Time

	maxDrift Time
	skew     Time // clocks begin within it
	rate     int  // parts per million that clocks run fast or slow, at most
	detect   Time // the fastest failure detector's interval

	rings         ringPlan
	register      registerPlan
	feed          feedPlan
	failovers     bool // the recipe failover is on
	onlyFailovers bool // no other fault is on
	handovers     bool // primaries change, though no node and no message is ever lost
	onlyHiccups   bool // hiccups and verdicts of lateness are the only faults
	rifts         bool // the contest may cut links

	rounds    Time // how often deletion rounds begin; 0: only at the end
	unread    bool // the last round comes before each key is read
	limits    local.Limits
	hintBytes int // of hints that a node takes; 0: any number
	faults    [faultKinds]faultPlan
	early     FaultSet // the recipes among the faults that begin before the storm
	sickness  faultPlan
	lateness  faultPlan
}

// drawPlanOf draws the plain run first. Then each feature adds its keys and faults, and sets the times and sizes that it needs.
func drawPlanOf(seed uint64, c Config) *plan {
	p := &plan{seed: seed}
	p.drawFeatures(c)
	p.drawEmphasis(c.Without)
	p.drawRing(p.rng("ring"))
	p.drawRings(p.rng("spares"))
	p.drawKeys(p.rng("keys"))
	p.drawTallies(p.rng("tallies"))
	p.drawLevels(p.rng("levels"))
	p.drawLoad(p.rng("load"))
	p.drawEdges(p.rng("edges"))
	p.drawClocks(p.rng("clocks"))
	p.drawLimits(p.rng("limits"))
	p.drawRounds(p.rng("round limits"))
	p.drawFaults(c.Without)
	p.emphasize(p.rng("emphasis settings"), c.Without)
	p.paceRings(p.rng("ring pace"), c.Without)
	p.common = len(p.keys)

	p.stage(p.rng("staged"), c.Without)
	p.stageFailovers(p.rng("failovers"), c.Without)
	p.stageRounds(p.rng("round recipes"))
	p.drawParties(p.rng("parties"))
	p.drawPeers(p.rng("peers"))
	p.restrict(c)
	p.drawHandovers(p.rng("handovers"), c)
	p.drawSickness(p.rng("sickness"))
	p.mix(p.rng("mixed"))
	p.drawWorkers(p.rng("workers"))
	p.addVisitorKeys()
	p.drawRegister(p.rng("register"))
	p.addLedgers(p.rng("ledgers"), c.Without)
	p.addStreaks(p.rng("streaks"))
	p.calmForHiccups()
	p.drawFeed(p.rng("feed"))
	p.addStrictKeys(p.rng("strict keys"), c.Without)
	p.addRecipeKeys()
	return p
}

// addKey adds a key whose checks do not follow a flush, and returns its index. In a run with flushes it lies in a second database, which is
// never flushed.
func (p *plan) addKey(k keyPlan) int {
	k.db = uint8(b2u(p.has(featureFlush)))
	p.keys = append(p.keys, k)
	return len(p.keys) - 1
}

// layout has no one-slot database.
const layout product.Layout = 0

// tagKeys gives each key a hash tag that puts it into its drawn slot.
func (p *plan) tagKeys() {
	tags := map[object.Slot][]byte{}
	for i := range p.keys {
		k := &p.keys[i]
		if k.class == classFeed {
			continue
		}
		tag := tags[k.slot]
		for n := uint64(0); tag == nil || product.Slot(tag) != k.slot; n++ {
			tag = strconv.AppendUint(tag[:0], n, 32)
		}
		tags[k.slot], k.name = tag, fmt.Appendf(nil, "%s{%s}", k.name, tag)
	}
}

// addMembers adds founders until there are so many.
func (p *plan) addMembers(r rng, count int) {
	for len(p.members) < count {
		p.members = append(p.members, p.drawMember(r, len(p.members)))
	}
}

// addSpares adds spares until the run has so many nodes.
func (p *plan) addSpares(r rng, count int) {
	for i := len(p.members) + len(p.spares); i < count; i++ {
		p.spares = append(p.spares, p.drawMember(r, i))
	}
}

func (p *plan) drawRing(r rng) {
	p.replicas = oneOf(r, 3, 3, 3, 3, 3, 3, 1, 2, 5, 4)
	n := r.between(3, 9)
	if r.chance(0.5) || p.featureSet&delicateRecipes != 0 {
		n = r.between(3, 5) // so that nodes meet
	}
	if p.emphasis == onTies || p.emphasis == onFlips {
		n = r.between(3, 4)
	}
	if p.emphasis == onUsurp {
		n = r.between(5, 6)
	}
	if alone := r.chance(0.04); alone && p.emphasis == onNothing {
		n = 1
	}
	switch p.emphasis {
	case onHints:
		p.replicas = oneOf(r, 1, 1, 1, 2, 3, 3)
	case onFlips, onTies, onUsurp:
		p.replicas = oneOf(r, 3, 3, 3, 5)
	}
	if p.has(featureStreaks) {
		p.replicas = 3
	}
	p.slots = oneOf(r, 1024, 4096, 16384)
	if p.emphasis == onHints {
		p.slots = 1024 // nodes that hold nothing are nobody's fallbacks
	}
	racks, dcs := 0, 0
	switch r.IntN(6) {
	case 0:
		racks = r.between(2, 4)
	case 1:
		dcs = 2
	}
	for i := range n {
		m := ring.Node{ID: ring.NodeID(r.Uint64() | 1), Weight: 1}
		if racks > 0 {
			m.Rack = "r" + strconv.Itoa(i%racks)
		}
		if dcs > 0 {
			m.DC = "d" + strconv.Itoa(i%dcs)
		}
		p.members = append(p.members, m)
	}
}

func (p *plan) drawKeys(r rng) {
	slots := make([]object.Slot, r.between(1, 2))
	for i := range slots {
		slots[i] = object.Slot(r.IntN(object.SlotCount))
	}
	weights, most := []int{40, 20, 25, 15}, r.between(2, 6)
	if p.has(featureStaged) {
		most = r.between(2, 12)
	}
	switch p.emphasis {
	case onHints:
		// What is lost being delivered is soon written over: many keys, so that some are not.
		most, p.slides = r.between(8, 30), true
	case onFlips:
		weights = []int{40, 40, 15, 15}
	case onUsurp:
		weights = []int{70, 0, 30, 0}
	case onMoves:
		most = r.between(2, 12)
	case onExpiry:
		weights, most = []int{40, 25, 35, 0}, r.between(1, 3)
	}
	for i := range most {
		k := keyPlan{class: class(r.pick(weights)), slot: slots[r.IntN(len(slots))]}
		k.name = []byte(k.class.String() + strconv.Itoa(i))
		k.resets, k.expire, k.down = r.chance(0.5), r.chance(0.4), r.chance(0.5)
		p.keys = append(p.keys, k)
	}
}

func (p *plan) drawLevels(r rng) {
	type weighted struct {
		c quorum.Choice
		w int
	}
	all := []weighted{
		{quorum.Choice{Level: quorum.Quorum}, 10}, {quorum.Choice{Level: quorum.One}, 3}, {quorum.Choice{Level: quorum.All}, 2},
		{quorum.Choice{Level: quorum.Two}, 2}, {quorum.Choice{Level: quorum.Any}, 2}, {quorum.Choice{Level: quorum.Three}, 1},
		{quorum.Choice{Level: quorum.Quorum, Sloppy: true}, 2}, {quorum.Choice{Level: quorum.One, Sloppy: true}, 1},
	}
	if p.members[0].DC != "" {
		all = append(all, weighted{quorum.Choice{Level: quorum.LocalQuorum}, 4}, weighted{quorum.Choice{Level: quorum.EachQuorum}, 12},
			weighted{quorum.Choice{Level: quorum.LocalOne}, 1})
	}
	mode := r.IntN(3)
	p.sameLevels = r.chance(0.3)
	for i, l := range all {
		w := l.w * r.IntN(3)
		if i == 0 {
			w = 10
		} else if int(l.c.Level) > p.replicas && l.c.Level < quorum.Any && r.chance(0.9) {
			w = 0 // it would only be refused
		} else if mode == 0 {
			w = 0 // all at QUORUM
		} else if mode == 1 {
			w /= 2
		}
		p.levels, p.weights = append(p.levels, l.c), append(p.weights, w)
	}
}

func (p *plan) drawLoad(r rng) {
	p.clients = r.between(2, 8)
	p.ops = p.emphasis.longer() * r.between(200, 1200)
	p.think = r.log(100*microsecond, 50*millisecond)
	p.grid = oneOf(r, 1, 1, millisecond, 10*millisecond, 50*millisecond)
	p.deadline = oneOf(r, 800*millisecond, 800*millisecond, 300*millisecond, 2*second)
	p.hurried = oneOf(r, 0, 0, 0.05, 0.2)
	p.multi = oneOf(r, 0, 0.1, 0.2)
	p.retry = oneOf(r, 0, 0.5, 1)
	p.padded = r.chance(0.05)
	if p.has(featureFlush) {
		p.flush = oneOf(r, 0.01, 0.02)
	}
	if p.has(featureScripts) {
		p.scripts = 0.3
	}
}

func (p *plan) drawEdges(r rng) {
	p.codec = r.chance(0.4)
	p.frozen = r.chance(0.2)
	p.copyRows = r.chance(0.5)
	p.release = r.chance(0.3)
	p.netMin = r.log(20*microsecond, 5*millisecond)
	p.netMean = r.log(50*microsecond, 20*millisecond)
	p.loss = oneOf(r, 0, 0, 0.002, 0.01, 0.05)
	p.repeat = oneOf(r, 0, 0, 0.01, 0.1)
	p.tail = oneOf(r, 0, 0, 0.01, 0.05)
	p.tailMean = r.log(20*millisecond, second)
	p.syncMean = r.log(50*microsecond, 20*millisecond)
	p.offers = oneOf(r, 0, 0.8, 1, 1)
}

func (p *plan) drawClocks(r rng) {
	p.maxDrift = oneOf(r, 5*second, 5*second, second)
	p.skew = oneOf(r, 0, 0, 5*millisecond, 100*millisecond, second/2, p.maxDrift*9/10, 2*p.maxDrift)
	p.rate = oneOf(r, 0, 0, 100, 10000)
	p.detect = r.log(50*millisecond, second)
}

func (p *plan) drawLimits(r rng) {
	p.limits = local.Limits{
		InFlight: oneOf(r, 0, 0, 0, 3), Speculate: oneOf(r, 0, millisecond, 50*millisecond), RepairOneIn: oneOf(r, 0, 1, 4),
		HintTimeout: oneOf(r, 0, 50*millisecond), ReplayTimeout: oneOf(r, 0, 100*millisecond), ReplayRows: oneOf(r, 0, 1, 2),
	}
	p.hintBytes = oneOf(r, 0, 0, 0, 1000, 10000)
	p.limits.HintWindow = oneOf(r, 0, 0, 0, second/2, 5*second)
	p.limits.PackBytes = oneOf(r, 0, 0, 1, 80, 120)
	p.limits.StringBytes = oneOf(r, 0, 1, 1, 8)
	p.limits.TellRecent = 1
}

func (p *plan) drawRounds(r rng) {
	p.rounds = oneOf(r, 0, 100*millisecond, 500*millisecond, 2*second)
	p.limits.RoundTimeout = oneOf(r, 10*second, 60*second)
	p.limits.RoundPause = oneOf(r, 0, 20*millisecond, 200*millisecond)
	p.limits.RoundAsk = oneOf(r, 10*millisecond, 100*millisecond)
	p.limits.DeadWindow = oneOf[uint8](r, 4, 7, 9)
	p.unread = r.chance(0.5)
}

// restrict takes away what the profile and the config do not allow.
func (p *plan) restrict(c Config) {
	if c.Ops > 0 {
		p.ops = min(p.ops, c.Ops)
	}
	if c.Clients > 0 {
		p.clients = min(p.clients, c.Clients)
	}
	off := func(f fault) bool { return c.Without.has(f) || p.profile == ProfileCalm }
	if off(faultLoss) {
		p.loss = 0
	}
	if off(faultRepeat) {
		p.repeat = 0
	}
	if off(faultTail) {
		p.tail = 0
	}
	if off(faultSkew) {
		p.skew, p.rate = 0, 0
	}
	if p.profile == ProfileChaos {
		return
	}
	p.hurried = 0
	p.limits.InFlight = 0
	for f := range p.faults {
		if f != int(faultSlowDisk) && f != int(faultLossBurst) || p.profile == ProfileCalm {
			p.faults[f] = faultPlan{}
		}
	}
	// One Redis: everybody sees the primary's word, as far as QUORUM goes, and time does not decide.
	p.skew = min(p.skew, p.maxDrift/2)
	p.rate = min(p.rate, 100)
	for i := range p.keys {
		p.keys[i].expire = false
	}
	p.levels, p.weights = []quorum.Choice{{Level: quorum.Quorum}, {Level: quorum.All}}, []int{9, 1}
	if p.profile == ProfileCalm {
		p.skew, p.rate, p.deadline = 0, 0, 2*second
		p.syncMean = min(p.syncMean, 5*millisecond)
	}
}

func (p *plan) String() string {
	text := fmt.Sprintf("%v%v: %d nodes, N=%d, %d slots a partition, %d clients, %d operations, think %v ms, grid %v us, keys",
		p.profile, p.emphasis, len(p.members), p.replicas, p.slots, p.clients, p.ops, p.think/millisecond, p.grid/microsecond)
	for i := range p.keys {
		text += fmt.Sprintf(" %s@%d", p.keys[i].name, p.keys[i].slot)
	}
	text += fmt.Sprintf("; net %d+%d us, loss %g, repeat %g, tail %g of %d ms, sync %d us, skew %d ms of %d, codec %t",
		p.netMin/microsecond, p.netMean/microsecond, p.loss, p.repeat, p.tail, p.tailMean/millisecond, p.syncMean/microsecond,
		p.skew/millisecond, p.maxDrift/millisecond, p.codec)
	text += p.rings.String() + p.register.String()
	if p.onlyHiccups {
		text += "; only-hiccups"
	}
	text += "; features " + p.featureSet.String() + "; faults"
	for f := range p.faults {
		if p.faults[f].every > 0 {
			text += fmt.Sprintf(" %v/%dms", fault(f), p.faults[f].every/millisecond)
		}
	}
	return text
}

// Describe returns the plan of a seed, as in Result.Plan, without running the seed.
func Describe(seed uint64, c Config) string { return drawPlanOf(seed, c).String() }
