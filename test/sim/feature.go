package sim

import (
	"strings"
)

// feature is a workload, a fault or a recipe that a run has or lacks. Each seed draws each feature from a random stream of its own, and no
// feature takes another away.
type feature uint8

const (
	featureSpans feature = iota
	featureMixed
	featureHomes
	featureFlush
	featureScripts
	featureTallies
	featureWorkers
	featureStream
	featureDocument
	featureFilter
	featureRoster
	featureBackups
	featureAudits
	featureNearest
	featureChanges
	featureLabels
	featureSick
	featureLosses
	featureDuels
	featureLazy
	featurePower
	featureDisks
	featureTier
	featureRecovery
	featureStaged
	featureBury
	featureHandBack
	featureRollBack
	featureParticipants
	featureStreaks
	featureClocks
	featurePipelines
	featureFeed
	featureLate
	featureHiccups
	featureDeferred
	featureCount
)

// features describes each feature. The name selects the random stream, so a new name changes the seeds that have the feature.
var features = [featureCount]struct {
	name    string
	share   float64 // of the seeds that draw it
	mildest Profile // that allows it
	fault   FaultSet
	implies featureSet
}{
	featureSpans:    {name: "spans", share: 0.35, mildest: ProfileCalm},
	featureMixed:    {name: "mixed", share: 0.25, mildest: ProfileCalm},
	featureHomes:    {name: "homes", share: 0.5, mildest: ProfileCalm},
	featureFlush:    {name: "flush", share: 0.25, mildest: ProfileCalm},
	featureScripts:  {name: "scripts", share: 0.25, mildest: ProfileCalm},
	featureTallies:  {name: "tallies", share: 0.5, mildest: ProfileCalm},
	featureWorkers:  {name: "workers", share: 0.35, mildest: ProfileCalm},
	featureStream:   {name: "stream", share: 0.17, mildest: ProfileCalm},
	featureDocument: {name: "document", share: 0.15, mildest: ProfileCalm},
	featureFilter:   {name: "filter", share: 0.15, mildest: ProfileCalm},
	featureRoster:   {name: "roster", share: 0.15, mildest: ProfileCalm},
	featureBackups:  {name: "backups", share: 0.3, mildest: ProfileCalm},
	featureAudits:   {name: "audits", share: 0.35, mildest: ProfileCalm},
	featureNearest:  {name: "nearest", share: 0.07, mildest: ProfileCalm},

	featurePipelines: {name: "pipelines", share: 0.3, mildest: ProfileCalm},
	featureFeed:      {name: "feed", share: 0.25, mildest: ProfileCalm},
	featureDeferred:  {name: "deferred", share: 0.3, mildest: ProfileCalm},

	featureChanges: {name: "changes", share: 0.25, mildest: ProfileStable, fault: 1 << faultChanges},
	featureLabels:  {name: "labels", share: 0.08, mildest: ProfileStable, fault: 1 << faultChanges},
	featureSick:    {name: "sick", share: 0.25, mildest: ProfileStable, fault: 1 << faultSick},
	featureLate:    {name: "late", share: 0.25, mildest: ProfileStable, fault: 1 << faultSick},
	featureHiccups: {name: "hiccups", share: 0.5, mildest: ProfileStable, fault: 1 << faultPause},

	featureLosses: {name: "losses", share: 0.12, mildest: ProfileChaos, fault: 1 << faultChanges, implies: 1 << featureChanges},
	featureDuels:  {name: "duels", share: 0.3, mildest: ProfileChaos, fault: 1 << faultDuel},
	featureLazy:   {name: "lazy", share: 0.08, mildest: ProfileChaos},
	featurePower:  {name: "power", share: 0.07, mildest: ProfileChaos, implies: 1<<featureLazy | 1<<featureSpans},
	featureDisks:  {name: "disks", share: 0.15, mildest: ProfileChaos, fault: 1 << faultDisks},
	featureTier:   {name: "tier", share: 0.2, mildest: ProfileChaos, fault: 1 << faultTier},
	featureClocks: {name: "clocks", share: 0.2, mildest: ProfileChaos, fault: 1 << faultClockStep},

	featureStreaks: {name: "streaks", share: 0.08, mildest: ProfileChaos, fault: 1 << faultDuel, implies: 1 << featureSpans},

	featureRecovery:     {name: "recovery", share: 0.1, mildest: ProfileChaos, implies: 1<<featureSpans | 1<<featureHomes},
	featureStaged:       {name: "staged", share: 0.15, mildest: ProfileChaos, fault: 1 << faultChanges},
	featureBury:         {name: "bury", share: 0.06, mildest: ProfileChaos, fault: 1 << faultBury},
	featureHandBack:     {name: "handback", share: 0.05, mildest: ProfileChaos, fault: 1<<faultHandBack | 1<<faultChanges},
	featureRollBack:     {name: "rollback", share: 0.06, mildest: ProfileChaos, fault: 1<<faultRollBack | 1<<faultChanges},
	featureParticipants: {name: "participants", share: 0.04, mildest: ProfileChaos, fault: 1<<faultRollBack | 1<<faultChanges, implies: 1 << featureNearest},
}

func (f feature) String() string { return features[f].name }

// featureSet has a bit for each feature.
type featureSet uint64

const (
	// purgeRecipes change the ring around a purge.
	purgeRecipes featureSet = 1<<featureHandBack | 1<<featureRollBack | 1<<featureParticipants
	// losingFeatures lose nodes for good, which the operator must then remove.
	losingFeatures featureSet = 1<<featureLosses | 1<<featureRollBack | 1<<featureParticipants
	// delicateRecipes seldom get to their last step among other faults. So they have the first half of a run to themselves: see world.awaitStorm.
	delicateRecipes = purgeRecipes | 1<<featureRecovery | 1<<featureStaged | 1<<featureBury
)

func (s featureSet) has(f feature) bool { return s>>f&1 != 0 }

func (s featureSet) String() string {
	var names []string
	for f := range featureCount {
		if s.has(f) {
			names = append(names, f.String())
		}
	}
	return strings.Join(names, " ")
}

// forced returns the features that the config turns on.
func (c Config) forced() featureSet {
	return featureSet(b2u(c.Spans)<<featureSpans | b2u(c.Mixed)<<featureMixed | b2u(c.Recovery)<<featureRecovery |
		b2u(c.Power)<<featurePower | b2u(c.Disks)<<featureDisks | b2u(c.Tier)<<featureTier | b2u(c.Clocks)<<featureClocks |
		b2u(c.Feed)<<featureFeed | b2u(c.Late)<<featureLate | b2u(c.Hiccups)<<featureHiccups | b2u(c.Deferred)<<featureDeferred)
}

// drawFeatures draws the profile and the features. A feature that the config forces can make the drawn profile harsher.
func (p *plan) drawFeatures(c Config) {
	p.profile = []Profile{ProfileChaos, ProfileStable, ProfileCalm}[p.rng("profile").pick([]int{74, 21, 5})]
	for f, about := range features {
		if c.forced().has(feature(f)) {
			p.profile = min(p.profile, about.mildest)
		}
	}
	if c.Profile != ProfileDrawn {
		p.profile = c.Profile
	}
	for f, about := range features {
		drawn := p.rng("feature " + about.name).chance(about.share)
		if (drawn || c.forced().has(feature(f))) && p.profile <= about.mildest && c.Without&about.fault == 0 {
			p.featureSet |= 1<<f | about.implies
		}
	}
}

// emphasis is an event that a run makes likely, because it needs several conditions at once.
type emphasis uint8

const (
	onNothing emphasis = iota
	onFlips            // two nodes take themselves for the primary, messages are lost, clocks are far ahead of the time
	onCrashes          // nodes crash with much that is not synced
	onHints            // nodes are away, and levels low
	onTies             // two primaries at one instant
	onExpiry           // keys with short lives
	onUsurp            // many shadowed writes at one primary
	onMoves            // the ring changes all the time
)

func (e emphasis) String() string {
	return [...]string{"", " on flips", " on crashes", " on hints", " on ties", " on expiry", " on usurpers", " on moves"}[e]
}

func (p *plan) drawEmphasis(without FaultSet) {
	if p.profile != ProfileChaos {
		return
	}
	p.emphasis = emphasis(p.rng("emphasis").pick([]int{12, 12, 18, 28, 8, 18, 48, 22}))
	if p.emphasis == onMoves && !without.has(faultChanges) {
		p.featureSet |= 1 << featureChanges
	}
}

// dwellsOnMoves reports whether the run looks closely at the partitions that move.
func (p *plan) dwellsOnMoves() bool { return p.emphasis == onMoves || p.has(featureStaged) }

// longer is how many times as long as others such a run is. What it dwells on may still be rare, for it comes of several things in one
// moment. Where only the end of a run shows a mistake, as with hints that are lost, many runs find more than long ones, for what
// is lost is written over.
func (e emphasis) longer() int {
	switch e {
	case onExpiry, onFlips:
		return 4
	case onNothing, onUsurp:
		return 2
	}
	return 1
}

// emphasize changes the plan toward one thing.
func (p *plan) emphasize(r rng, without FaultSet) {
	often := func(f fault, every, lasts Time) {
		if fp := (faultPlan{every: r.around(every), lasts: r.around(lasts)}); !without.has(f) {
			p.faults[f] = fp
		}
	}
	if p.emphasis != onNothing {
		for f := range p.faults[:faultShrink] {
			if !r.chance(0.3) || p.emphasis == onUsurp && !r.chance(0.3) {
				p.faults[f] = faultPlan{} // the others only now and then
			}
		}
	}
	switch p.emphasis {
	case onFlips:
		p.flips(r, often)
	case onUsurp:
		p.usurp(r)
		often(faultUsurp, 600*millisecond, 0)
	case onMoves:
		p.moves(r, often)
	case onCrashes:
		p.syncMean = r.log(5*millisecond, 100*millisecond)
		p.loss = oneOf(r, 0, 0, 0.02) // so that not everybody has it
		if r.chance(0.8) {
			p.syncMean, p.netMean, p.tail = r.log(50*microsecond, millisecond), r.log(100*microsecond, 2*millisecond), 0
			p.limits.InFlight = 0
			often(faultSnatch, 150*millisecond, 0)
		}
		often(faultBlackout, 4*second, 100*millisecond)
		if r.chance(0.6) {
			often(faultFull, second, 500*millisecond)
		}
		often(faultCrash, 700*millisecond, 200*millisecond)
	case onHints:
		p.loss = oneOf(r, 0.01, 0.1, 0.2)
		p.limits.ReplayRows = oneOf(r, 1, 2, 0)
		p.limits.HintWindow = oneOf(r, p.limits.HintWindow, second/2)
		p.multi, p.blind = 0, true
		if r.chance(0.5) {
			often(faultCrash, 2*second, 2*second)
		}
		often(faultIsolate, 2*second, second)
		often(faultStray, 250*millisecond, 0)
		often(faultSuspect, 200*millisecond, 200*millisecond)
		p.netMean = r.log(millisecond, 30*millisecond)
		p.weights[0] = 3
		p.weights[4] += 10
		p.weights[6] += 10
		p.detect = r.log(20*millisecond, 100*millisecond)
	case onTies:
		p.skew, p.rate = 0, 0
		p.blind = r.chance(0.7)
		p.clients = r.between(4, 8)
		p.grid = 10 * millisecond
		p.think = 5 * millisecond
		p.keys = p.keys[:1]
		p.netMin, p.netMean = 200*microsecond, 200*microsecond
		often(faultSuspect, 250*millisecond, 200*millisecond)
	case onExpiry:
		for i := range p.keys {
			p.keys[i].expire, p.keys[i].brief = true, true
		}
		often(faultSuspect, second, 500*millisecond)
		often(faultLossBurst, second, 200*millisecond)
		often(faultBrink, 150*millisecond, 0)
		p.skew, p.rate = oneOf(r, p.maxDrift*9/10, second/2, p.skew), 0
	}
}

// flips makes shadowed writes likely. Two nodes do not hear each other for long, so both write, through the third; their clocks are
// far apart; and they act seldom, or at one instant, so that neither has heard of the other's last write.
func (p *plan) flips(r rng, often func(f fault, every, lasts Time)) {
	p.skew = oneOf(r, p.maxDrift*9/10, p.maxDrift*9/10, p.skew)
	p.rate = 0
	p.blind = r.chance(0.8)
	p.keys = p.keys[:min(len(p.keys), oneOf(r, 1, 1, 2))]
	for i := range p.keys {
		p.keys[i].resets = true
	}
	p.clients = r.between(4, 8)
	p.think = r.log(10*millisecond, 100*millisecond)
	p.grid = oneOf(r, 1, 20*millisecond, 50*millisecond)
	p.loss = oneOf(r, 0, 0, 0.02)
	p.netMin, p.netMean = 50*microsecond, r.log(500*microsecond, 5*millisecond)
	p.syncMean = r.log(50*microsecond, millisecond)
	p.detect = 20 * millisecond
	p.levels, p.weights = p.levels[:2], []int{10, oneOf(r, 0, 3, 3)} // QUORUM, ONE
	often(faultSuspect, 3*second, 500*millisecond)
	often(faultRift, 2*second, 2*second) // who does not hear the primary takes over
	often(faultClockStep, 3*second, 0)
}

// usurp makes a run of little else but shadowed writes.
func (p *plan) usurp(r rng) {
	p.skew, p.rate = p.maxDrift*9/10, 0
	p.keys = p.keys[:min(len(p.keys), r.between(1, 2))]
	for i := range p.keys {
		p.keys[i].resets, p.keys[i].expire = true, r.chance(0.3)
	}
	p.clients, p.think = r.between(1, 3), r.log(50*millisecond, 200*millisecond)
	p.ops = max(p.ops, 600)
	p.slides, p.multi, p.hurried = false, 0, 0
	p.unasked = r.chance(0.8)
	p.loss, p.netMin, p.netMean = 0, 50*microsecond, r.log(2*millisecond, 16*millisecond)
	p.syncMean = r.log(50*microsecond, 2*millisecond)
	p.detect = second // nobody notices by himself
	p.levels, p.weights = p.levels[:1], []int{1}
}
