package sim

import "strings"

// feature is a workload, a fault or a recipe that a run has or lacks. Each seed draws each feature from a random stream of its own, and no
// feature takes another away.
type feature uint8

const (
	featurePlain feature = iota
	featureBatches
	featureSpans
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
	featurePlain:    {name: "plain", share: 0.4, mildest: ProfileCalm},
	featureBatches:  {name: "batches", share: 0.7, mildest: ProfileCalm},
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
		b2u(c.Feed)<<featureFeed | b2u(c.Late)<<featureLate | b2u(c.Hiccups)<<featureHiccups)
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
