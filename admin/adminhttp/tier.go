package adminhttp

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/server/actionlog"
)

// tierAnswerWithin gives a member the time to sync a change of its mode.
const tierAnswerWithin = 3 * time.Second

// tierQuestion is the body of ask.Tier.
type tierQuestion struct {
	Change bool   `json:"change,omitempty"` // false: only report
	Recall bool   `json:"recall,omitempty"` // the new mode
	Node   string `json:"node,omitempty"`   // an id; empty: all nodes
}

func (q tierQuestion) concerns(id string) bool { return q.Node == "" || q.Node == id }

// getTier shows the causes of faults only to operators, because these texts name paths and buckets.
func (api *API) getTier(w http.ResponseWriter, r *http.Request) {
	n, ok := api.serving(w)
	if !ok {
		return
	}
	operator := sync.OnceValue(func() bool { return r.Header.Get(adminapi.Header) != "" && api.callerOf(r).check(toOperate) == nil })
	status := api.tiers().ask(n.member, tierQuestion{})
	for i, node := range status.Nodes {
		if node.Cause != "" && !operator() {
			status.Nodes[i].Cause = "to see the cause, read the node's log or give --password"
		}
	}
	writeJSON(w, status)
}

// postTier begins a recall, or resumes tiering.
func (api *API) postTier(w http.ResponseWriter, r *http.Request) {
	n, ok := api.serving(w)
	if !ok {
		return
	}
	var request adminapi.TierRequest
	if err := decodeRequest(r, &request); err != nil && !errors.Is(err, io.EOF) {
		http.Error(w, "bad request: "+err.Error(), http.StatusBadRequest)
		return
	}
	actionOf(r).describe(request)
	q := tierQuestion{Change: true, Recall: r.URL.Path == adminapi.TierRecallPath}
	if request.Node != "" {
		id, err := api.tiers().nodeNamed(n.member, request.Node)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		q.Node = member.HexID(id)
	}
	status := api.tiers().ask(n.member, q)
	for _, node := range status.Nodes {
		if node.Refusal != "" {
			actionOf(r).end(actionlog.Failed, "refused by "+node.Name)
		}
	}
	writeJSON(w, status)
}

// AnswerTier answers ask.Tier.
func (api *API) AnswerTier(_ object.NodeID, body []byte) ([]byte, error) {
	var q tierQuestion
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fmt.Errorf("question about the tier: %w", err)
	}
	return json.Marshal(api.tiers().answer(q))
}

// tierControl reads and changes the tiers of this node and of the other members. It knows no HTTP.
type tierControl struct{ node *Options }

func (api *API) tiers() tierControl { return tierControl{&api.node} }

// nodeNamed finds a member. m is nil on a node without a ring.
func (c tierControl) nodeNamed(m *member.Membership, name string) (object.NodeID, error) {
	if m != nil {
		id, err := memberNamed(m, m.Gossip().View(), name, true)
		return object.NodeID(id), err
	}
	id, _, _ := c.node.Store.Identity()
	if !isNamed(name, id, c.node.Description.Name, c.node.Description.Admin, c.node.Advertise, c.node.Forward) {
		return 0, fmt.Errorf("%w %q: this node is standalone, so leave the name out", errNoMember, name)
	}
	return id, nil
}

// ask returns the answers of the nodes that a question concerns. m is nil on a node without a ring.
func (c tierControl) ask(m *member.Membership, q tierQuestion) adminapi.TierStatus {
	own := c.answer(q)
	if m == nil {
		return adminapi.TierStatus{Nodes: []adminapi.NodeTier{own}}
	}
	var ids []string
	names, view := map[string]string{}, m.Gossip().View()
	for _, d := range m.View().Document.Members {
		id := member.HexID(object.NodeID(d.ID))
		ids, names[id] = append(ids, id), m.AddressesOf(&d, view).Name
	}
	body, _ := json.Marshal(q) // plain fields cannot fail
	nodes, missing := collate(own, m.Core().AskAllWithin(ask.Tier, body, tierAnswerWithin), ids, func(n adminapi.NodeTier) string { return n.Node })
	for _, id := range missing {
		nodes = append(nodes, adminapi.NodeTier{Node: id, Name: names[id], Tier: adminapi.Tier{State: adminapi.TierUnknown}})
	}
	slices.SortFunc(nodes, func(a, b adminapi.NodeTier) int { return strings.Compare(a.Node, b.Node) })
	return adminapi.TierStatus{Nodes: slices.DeleteFunc(nodes, func(n adminapi.NodeTier) bool { return !q.concerns(n.Node) })}
}

// answer carries out a question on this node.
func (c tierControl) answer(q tierQuestion) adminapi.NodeTier {
	id, _, _ := c.node.Store.Identity()
	n := adminapi.NodeTier{Node: member.HexID(id), Name: c.node.Description.Name, Tier: adminapi.Tier{State: adminapi.TierOff}}
	t := engine.TierOf(c.node.Store)
	if t == nil {
		return n
	}
	if q.Change && q.concerns(n.Node) {
		if err := c.setRecall(t, q.Recall); err != nil {
			n.Refusal = err.Error()
		}
	}
	n.Tier, n.Cause = sampleTier(t.Status())
	return n
}

func (c tierControl) setRecall(t *tier.Tier, on bool) error {
	s := t.Status()
	if s.Recalling == on {
		return nil
	}
	if on {
		if err := checkRecallSpace(s.RemoteBytes, c.node.Store.Metrics()); err != nil {
			return err
		}
	}
	if err := t.SetRecall(on); err != nil {
		return err
	}
	c.node.Log.Info("an admin command has changed the mode of the tier", "recall", on, "remote_bytes", s.RemoteBytes)
	return nil
}

// checkRecallSpace refuses a recall that cannot end. It would fill the disk and stop all uploads, so the node would soon refuse writes.
func checkRecallSpace(remoteBytes int64, m engine.Metrics) error {
	free := max(m.DiskFreeBytes-m.DiskReserve, 0)
	if m.DiskReserve < 0 || remoteBytes <= free { // a store without a reserve does not measure its disk
		return nil
	}
	return fmt.Errorf("the recall needs %d MiB of disk space, but only %d MiB are free above disk.reserve: enlarge the disk, add nodes or delete keys",
		remoteBytes>>20+1, free>>20)
}

// sampleTier converts a status. cause is the text of the error behind the state, if there is one.
func sampleTier(s tier.Status) (t adminapi.Tier, cause string) {
	t = adminapi.Tier{
		State: adminapi.TierOn, Recalling: s.Recalling,
		LocalLimitBytes: s.LocalLimit, LocalBytes: s.LocalBytes, RemoteBytes: s.RemoteBytes, RemoteTables: s.RemoteTables,
		CacheBytes: s.CacheBytes, CacheHits: s.CacheHits, CacheMisses: s.CacheMisses,
		Gets: s.Gets, Puts: s.Puts, Lists: s.Lists, Deletes: s.Deletes, Failures: s.Failures, ReadBytes: s.ReadBytes, WrittenBytes: s.WrittenBytes,
	}
	switch {
	case s.Released:
		t.State = adminapi.TierReleased
	case s.Outage != nil:
		t.State, cause = adminapi.TierUnreachable, s.Outage.Error()
	case s.Problem != nil:
		t.State, cause = adminapi.TierStuck, s.Problem.Error()
	case s.Recalling:
		t.State = adminapi.TierRecalling
	}
	return t, cause
}
