package adminapi

import (
	"strings"

	"github.com/dustin/go-humanize/english"
)

// FinishUpgradePath is where a POST finishes a manual upgrade. The reply is a FinishUpgradeReply.
const FinishUpgradePath = "/admin/finish-upgrade"

// FinishUpgradeReply says that the upgrade is finished.
type FinishUpgradeReply struct {
	OK      bool `json:"ok"`                // always true
	Already bool `json:"already,omitempty"` // it was finished before the request
}

// Upgrade is an unfinished upgrade, with the ids of the nodes for which it waits.
type Upgrade struct {
	Old    []string `json:"old,omitempty"`  // they run an earlier release
	Down   []string `json:"down,omitempty"` // their release is unknown
	Manual bool     `json:"manual"`         // false: the upgrade finishes by itself
}

const runFinish = "rondo admin ring finish-upgrade"

// UpgradeObstacles returns sentences about the nodes that keep an operator from finishing the upgrade. REQUIRES: p.Upgrade is not nil.
func (p *Ring) UpgradeObstacles() string {
	var sentences []string
	if old := p.Upgrade.Old; len(old) > 0 {
		sentences = append(sentences, english.PluralWord(len(old), "Node ", "Nodes ")+p.labels(old)+english.PluralWord(len(old), " runs", " run")+" an earlier release.")
	}
	if down := p.Upgrade.Down; len(down) > 0 {
		sentences = append(sentences, "The finish needs "+p.labels(down)+", which "+english.PluralWord(len(down), "is", "are")+" down.")
	}
	return strings.Join(sentences, " ")
}

// upgrade describes an unfinished upgrade. That is no fault, because a rolling upgrade waits for a healthy ring.
// The finish cannot be undone, so it is never the next step.
func (j *judgement) upgrade() {
	u := j.p.Upgrade
	if u == nil {
		return
	}
	j.find(Healthy, strings.TrimSpace("The upgrade is unfinished. "+j.p.UpgradeObstacles()), "")
	if u.Manual {
		j.find(Healthy, "When you no longer need to go back, finish the upgrade with "+runFinish+".", "")
	} else {
		j.find(Healthy, "The upgrade finishes by itself when all members run this release.", "")
	}
}
