package adminhttp

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/datatype/object"
)

// postRepair begins repairs on all nodes that can be reached.
func (api *API) postRepair(w http.ResponseWriter, r *http.Request) {
	m := api.ringMember(w)
	if m == nil {
		return
	}
	if partitions, ok := requestedPartitions(w, r, m.View().Ring.Partitions()); ok {
		writeJSON(w, adminapi.RepairReply{Partitions: m.Core().Repairer().RepairAll(partitions), Standalone: len(m.View().Document.Members) == 1})
	}
}

// requestedPartitions reads an adminapi.RepairRequest. If it is not valid, the client gets the reason.
func requestedPartitions(w http.ResponseWriter, r *http.Request, all int) (partitions []int, ok bool) {
	var o adminapi.RepairRequest
	if err := decodeRequest(r, &o); err != nil && !errors.Is(err, io.EOF) {
		http.Error(w, "bad request: "+err.Error(), http.StatusBadRequest)
		return nil, false
	}
	for _, p := range o.Partitions {
		if p < 0 || p >= all {
			http.Error(w, fmt.Sprintf("no partition %d: they go from 0 to %d", p, all-1), http.StatusBadRequest)
			return nil, false
		}
	}
	actionOf(r).describe(o)
	if len(o.Partitions) == 0 {
		for p := range all {
			o.Partitions = append(o.Partitions, p)
		}
	}
	return o.Partitions, true
}

// servingNode is a member or a standalone node that serves its data.
type servingNode struct {
	core   *cluster.Node
	member *member.Membership // may be nil
	name   string
}

// serving returns this node. If it does not serve yet, the client gets the reason.
func (api *API) serving(w http.ResponseWriter) (n servingNode, ok bool) {
	state, m := api.progress()
	n = servingNode{member: m, name: api.node.Description.Name}
	switch {
	case m != nil:
		n.core = m.Core()
	case state == adminapi.StateStandalone:
		n.core = api.node.Core()
	}
	if n.core == nil {
		http.Error(w, noRingText(state), http.StatusConflict)
	}
	return n, n.core != nil
}

func (n servingNode) nameOf(id object.NodeID) string {
	if n.member == nil {
		return n.name
	}
	g, _ := n.member.Gossip().View().Get(id)
	return g.Name
}

func (api *API) postScrub(w http.ResponseWriter, _ *http.Request) {
	api.showScrub(w, true)
}

func (api *API) showScrub(w http.ResponseWriter, begin bool) {
	n, ok := api.serving(w)
	if !ok {
		return
	}
	all, silent := n.core.Scrubber().StatusOfAll(begin)
	page := adminapi.ScrubStatus{Silent: silent}
	for _, s := range all {
		page.Nodes = append(page.Nodes, adminapi.NodeScrub{Node: member.HexID(s.Node), Name: n.nameOf(s.Node), Scrub: s})
	}
	writeJSON(w, page)
}

// serveAudit shows the audits of all nodes. A POST begins an audit first.
func (api *API) serveAudit(w http.ResponseWriter, r *http.Request) {
	n, ok := api.serving(w)
	var begin []int
	if ok && r.Method == http.MethodPost {
		begin, ok = requestedPartitions(w, r, n.core.Ring().Partitions())
	}
	if !ok {
		return
	}
	all, silent := n.core.Repairer().Auditor().StatusOfAll(begin)
	slices.SortFunc(all, func(a, b maintain.Audit) int { return cmp.Compare(a.Node, b.Node) })
	page := adminapi.AuditStatus{Silent: silent}
	for _, a := range all {
		page.Nodes = append(page.Nodes, adminapi.NodeAudit{Node: member.HexID(a.Node), Name: n.nameOf(a.Node), Audit: a})
	}
	writeJSON(w, page)
}
