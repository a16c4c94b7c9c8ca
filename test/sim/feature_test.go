package sim

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
)

// effectOf returns a count that only grows if a feature does its work.
func effectOf(f feature, t *Totals) uint64 {
	c := &t.Core
	return [featureCount]uint64{
		featureSpans: t.Spans[succeeded], featureMixed: t.effects[mixedSpans],
		featureHomes: t.homes[homeAnswered], featureFlush: t.Verbs[verbFlush].Applied, featureScripts: t.Verbs[verbNone].Outcomes[succeeded],
		featureTallies: t.Checks[checkFields], featureWorkers: t.Checks[checkRanks], featureStream: t.Checks[checkEntries],
		featureDocument: t.Checks[checkDocument], featureFilter: t.Checks[checkFilter], featureBackups: t.Checks[checkBackup],
		featureAudits: t.effects[auditsBegun], featureNearest: t.effects[purgesOfParticipants], featureChanges: t.Finished,
		featureLabels: t.effects[relabellings], featureSick: t.effects[sickened], featureLosses: t.NodesLost, featureDuels: t.Ambushes,
		featureStreaks: t.slotSteps[wire.SlotPropose], featureRoster: t.Checks[checkType],
		featureLazy: t.BatchesLost, featurePower: min(t.effects[powerCuts], t.audits, t.BatchesLost),
		featureDisks: min(t.effects[refetched], t.effects[reserved]), featureTier: t.effects[failedReads],
		featureRecovery: min(t.Faults[faultDuel], t.once), featureStaged: t.PartitionsMoved, featureBury: min(t.Faults[faultBury], c.RoundsForgot),
		featureHandBack: t.effects[handBacks], featureRollBack: t.effects[oldDisks], featureParticipants: t.effects[purgesOfParticipants],
		featureLate: t.effects[judgedLate], featureHiccups: t.effects[hiccups],
		featureClocks: min(t.effects[erasEntered], t.effects[leadsChecked]), featurePipelines: t.effects[sharedSpans],
		featureFeed: t.Checks[checkFed], featureDeferred: t.effects[settledRows],
	}[f]
}

// TestFeaturesMeet fails if one feature keeps another from a seed.
func TestFeaturesMeet(t *testing.T) {
	var met [featureCount]featureSet
	for seed := uint64(1); seed <= 5000; seed++ {
		p := drawPlanOf(seed, Config{})
		for f, about := range features {
			if p.has(feature(f)) {
				met[f] |= p.featureSet
			} else if p.profile <= about.mildest && p.rng("feature "+about.name).chance(about.share) {
				t.Fatalf("seed %d draws %s and lacks it", seed, about.name)
			}
		}
	}
	for f, others := range met {
		if missing := (1<<featureCount - 1) &^ others; missing != 0 {
			t.Errorf("%v never meets %v", feature(f), missing)
		}
	}
}

// TestForcedFeatures: a flag turns its feature on in every seed, and takes no other feature away.
func TestForcedFeatures(t *testing.T) {
	for _, c := range []Config{{Spans: true}, {Mixed: true}, {Recovery: true}, {Power: true}, {Disks: true}, {Tier: true}, {Clocks: true}, {Feed: true}, {Hiccups: true}, {Deferred: true}} {
		name := strings.TrimPrefix(c.String(), " -")
		for seed := uint64(1); seed <= 50; seed++ {
			drawn, forced := drawPlanOf(seed, Config{}).featureSet, drawPlanOf(seed, c).featureSet
			if !strings.Contains(forced.String(), name) || drawn&^forced != 0 {
				t.Errorf("seed %d has %v, and with -%s %v", seed, drawn, name, forced)
			}
		}
	}
}
