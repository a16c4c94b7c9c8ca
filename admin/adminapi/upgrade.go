package adminapi

import (
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// FinishUpgradePath is where a POST finishes an upgrade that upgrade.finish holds. The reply is a FinishUpgradeReply.
const FinishUpgradePath = "/admin/finish-upgrade"

// FinishUpgradeReply says that the upgrade is finished.
type FinishUpgradeReply struct {
	OK      bool `json:"ok"`                // always true
	Already bool `json:"already,omitempty"` // it was finished before the request
}

// Upgrade has the ids of the nodes for which an unfinished upgrade waits.
type Upgrade struct {
	Old     []string `json:"old,omitempty"`     // they run release 0.8
	Down    []string `json:"down,omitempty"`    // their release is unknown
	Holding []string `json:"holding,omitempty"` // they have upgrade.finish: manual
}

const runFinish = "rondo admin ring finish-upgrade"

// UpgradeObstacles returns sentences about the nodes that keep an operator from finishing the upgrade. REQUIRES: p.Upgrade is not nil.
func (p *Ring) UpgradeObstacles() string {
	var sentences []string
	if old := p.Upgrade.Old; len(old) > 0 {
		sentences = append(sentences, "Upgrade or remove "+p.labels(old)+", which still "+english.PluralWord(len(old), "runs", "run")+" 0.8.")
	}
	if down := p.Upgrade.Down; len(down) > 0 {
		sentences = append(sentences, "Start or remove "+p.labels(down)+", which "+english.PluralWord(len(down), "is", "are")+" down.")
	}
	return strings.Join(sentences, " ")
}

// upgrade describes an unfinished upgrade. That is no fault, because a rolling upgrade waits for a healthy ring.
func (j *judgement) upgrade() {
	u := j.p.Upgrade
	if u == nil {
		return
	}
	text, next := "The upgrade is unfinished, so the data can still go back to 0.8.", ""
	if len(u.Holding) > 0 {
		text += " upgrade.finish is manual on " + j.p.labels(u.Holding) + "."
		next = "To give up the way back: " + runFinish
	}
	if obstacles := j.p.UpgradeObstacles(); obstacles != "" {
		text += " " + obstacles
		next = ""
	}
	j.find(Healthy, text, next)
	waiting := []string{
		"overwrites without a disk read", "the newest users in a restore", "backup.keep across a restore", "tiers in buckets with versioning",
		"short SCAN cursors", "XNACK", "XREADGROUP CLAIM",
	}
	if len(j.p.Members) > 1 {
		waiting = append([]string{
			"SET at QUORUM at half the cost", "the order of messages, events and stream ids", "exports as snapshots",
			"all keys for plain clients on the cluster port",
		}, waiting...)
	}
	j.find(Healthy, "These fixes and features wait for the finish: "+strings.Join(waiting, "; ")+".", "")
}

// labels names nodes in a sentence.
func (p *Ring) labels(ids []string) string {
	var names []string
	for _, id := range ids {
		names = append(names, p.Label(id))
	}
	slices.Sort(names)
	return enumerate(names)
}
