package ordered

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A repair fetches a peer's latest rows, and their entries may still be on their way to this replica. Such rows would count as stray, so a
// busy partition would never become complete. A page therefore waits for a confirmation. That only delays a message, and decides nothing.

// page is a repair's rows that wait.
type page struct {
	from  object.NodeID
	rows  *wire.Fetched
	round uint64 // the confirmation that it waits for; 0: it may be merged
}

// maxPages limits the memory of the pages that wait. A repair asks again for a page that is late.
const maxPages = 16

// DelaysPage reports whether the role has taken a repair's page. It passes the page to Dispatcher.MergePage later.
func (o *Role) DelaysPage(from object.NodeID, m *wire.Fetched) bool {
	if len(m.Rows) == 0 || len(o.pages) == maxPages || !o.PromptMajority() {
		return false
	}
	o.pages = append(o.pages, page{from: from, rows: m, round: o.Port.Confirm()})
	return true
}

// confirmPages follows the end of a confirmation.
func (o *Role) confirmPages(n *replog.News) {
	for i := range o.pages {
		p := &o.pages[i]
		if p.round == 0 || p.round > n.Round {
			continue
		}
		if n.Current || n.Handed > p.rows.HLC || !o.PromptMajority() { // a replica that lags steadily is never current
			p.round = 0
			o.kick()
		} else {
			p.round = o.Port.Confirm()
		}
	}
}

// mergePage merges the next page that has waited.
func (o *Role) mergePage(now timing.Time) {
	at := slices.IndexFunc(o.pages, func(p page) bool { return p.round == 0 })
	if at < 0 {
		return
	}
	o.kick()
	if o.Out.Step.Batch {
		return
	}
	p := o.pages[at]
	o.pages = slices.Delete(o.pages, at, at+1)
	o.dispatcher.MergePage(now, p.from, p.rows)
}
