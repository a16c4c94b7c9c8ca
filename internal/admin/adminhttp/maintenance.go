package adminhttp

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/internal/admin/adminapi"
)

// postRepair begins repairs on all nodes that can be reached.
func (api *API) postRepair(w http.ResponseWriter, r *http.Request) {
	m := api.ringMember(w)
	if m == nil {
		return
	}
	var o adminapi.RepairRequest
	if err := decodeRequest(r, &o); err != nil && !errors.Is(err, io.EOF) {
		http.Error(w, "bad request: "+err.Error(), http.StatusBadRequest)
		return
	}
	if all := m.View().Ring.Partitions(); len(o.Partitions) > 0 {
		for _, p := range o.Partitions {
			if p < 0 || p >= all {
				http.Error(w, fmt.Sprintf("no partition %d: they go from 0 to %d", p, all-1), http.StatusBadRequest)
				return
			}
		}
	}
	writeJSON(w, adminapi.RepairReply{Partitions: m.Core().Repairer().RepairAll(o.Partitions), Standalone: len(m.View().Document.Members) == 1})
}

func (api *API) postScrub(w http.ResponseWriter, _ *http.Request) {
	api.showScrub(w, true)
}

func (api *API) showScrub(w http.ResponseWriter, begin bool) {
	state, m := api.progress()
	var core *cluster.Node
	switch {
	case m != nil:
		core = m.Core()
	case state == adminapi.StateStandalone:
		core = api.node.Core()
	}
	if core == nil {
		http.Error(w, noRingText(state), http.StatusConflict)
		return
	}
	var page adminapi.ScrubStatus
	var all []maintain.Scrub
	all, page.Silent = core.Scrubber().StatusOfAll(begin)
	for _, s := range all {
		name := api.node.Description.Name
		if m != nil {
			g, _ := m.Gossip().View().Get(s.Node)
			name = g.Name
		}
		page.Nodes = append(page.Nodes, adminapi.NodeScrub{Node: member.HexID(s.Node), Name: name, Scrub: s})
	}
	writeJSON(w, page)
}
