package adminhttp

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/actionlog"
	"github.com/rondokv/rondo/server/routing/topology"
)

// postChange handles POST /admin/order.
func (api *API) postChange(w http.ResponseWriter, r *http.Request) {
	var o adminapi.Change
	if err := decodeRequest(r, &o); err != nil {
		http.Error(w, "bad request: "+err.Error(), http.StatusBadRequest)
		return
	}
	actionOf(r).describe(o)
	actionOf(r).onlyAsks = o.Action == "preview"
	if state, _ := api.progress(); state == adminapi.StateRemoved && o.Action == "leave" && api.namesOnlySelf(o.Leave) {
		w.Header().Set(adminapi.CodeHeader, adminapi.CodeNoMember)
	}
	m := api.ringMember(w)
	if m == nil {
		return
	}
	c, about, err := keeperCommand(m, o)
	if err != nil {
		if errors.Is(err, errNoMember) && allGone(m, o) {
			w.Header().Set(adminapi.CodeHeader, adminapi.CodeNoMember)
		}
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), adminapi.ChangeTimeout)
	defer cancel()
	out, err := m.Keeper().Do(ctx, c)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("no outcome within %v; it may still be carried out: look at rondo admin ring status before you repeat it", adminapi.ChangeTimeout)
	}
	if err != nil {
		actionOf(r).end(actionlog.Unknown, err.Error())
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	if out.Code != epoch.CodeOK {
		actionOf(r).end(actionlog.Failed, out.Code.String())
	}
	reply := adminapi.ChangeReply{OK: out.Code == epoch.CodeOK, Code: out.Code.String(), Text: refusalReason(out), Epoch: uint64(out.Epoch), Figures: planOf(m, out.Figures, c.Changes)}
	addShortages(ctx, m, reply.Figures)
	if about != 0 {
		reply.Node = member.HexID(about)
	}
	writeJSON(w, reply)
}

// namesOnlySelf reports whether the nodes of a leave are this node, which is also the default.
func (api *API) namesOnlySelf(names []string) bool {
	id, _, _ := api.node.Store.Identity()
	return !slices.ContainsFunc(names, func(name string) bool { return !isNamed(name, id, api.node.Description.Name, api.node.Advertise) })
}

// allGone reports whether a request takes nodes out, and none of them is a member. If some are members, a script must not take its work for done.
func allGone(m *member.Membership, o adminapi.Change) bool {
	names := slices.Concat(o.Leave, o.Remove)
	for _, r := range o.Replace {
		names = append(names, r.Old)
	}
	return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool {
		_, err := memberNamed(m, m.Gossip().View(), name, true)
		return !errors.Is(err, errNoMember)
	})
}

// keeperCommand converts a request into a command for the keeper. about is the node that the request names, if any.
func keeperCommand(m *member.Membership, o adminapi.Change) (c epoch.Command, about object.NodeID, err error) {
	c = epoch.Command{AcceptLoss: o.AcceptLoss, By: o.By}
	switch o.Action {
	case "plan":
		c.Kind = epoch.CommandPlan
	case "preview":
		c.Kind, o.Action = epoch.CommandPreview, "plan"
	case "commit":
		c.Kind = epoch.CommandCommit
		return c, 0, nil
	case "abort":
		c.Kind = epoch.CommandAbort
		return c, 0, nil
	case "rebalance":
		c.Kind, c.Auto = epoch.CommandSetAuto, o.Auto
		return c, 0, nil
	case "recover":
		c.Kind, c.Cluster = epoch.CommandRecover, newClusterID()
		c.Survivors, err = survivorIDs(m, o.Survivors)
		return c, 0, err
	case "leave", "remove", "replace", "forget":
		c.Kind = epoch.CommandChange
	default:
		return c, 0, fmt.Errorf("unknown action %q", o.Action)
	}
	if o.Action == "leave" && len(o.Leave) == 0 {
		o.Leave = []string{member.HexID(m.Self())}
	}
	if c.Changes, err = ringChanges(m, o); err != nil {
		return c, 0, err
	}
	if len(c.Changes) == 0 {
		return c, 0, errors.New("nothing to do: no node waits to be admitted. Start one with --join and the address of a member, " +
			"or name a change: rondo admin ring plan --help")
	}
	if len(c.Changes) == 1 {
		about = object.NodeID(c.Changes[0].ID)
	}
	if o.Action == "forget" {
		if d := m.View().Member(about); d != nil && !d.Leaving {
			return c, 0, fmt.Errorf("node %[1]s was not leaving, and still holds data. If it is dead for good: rondo admin node remove %[1]s", member.HexID(about))
		}
	}
	return c, about, nil
}

func newClusterID() string {
	var id [16]byte
	_, _ = rand.Read(id[:]) // it never fails
	return hex.EncodeToString(id[:])
}

// ringChanges returns the changes in a request. A plan that names none admits all waiting nodes.
func ringChanges(m *member.Membership, o adminapi.Change) (changes []ring.Change, err error) {
	v := m.Gossip().View()
	if changes, err = labelChanges(m, v, o); err != nil {
		return nil, err
	}
	if o.Fallbacks != "" {
		changes = append(changes, ring.Change{Kind: ring.SetFallbacks, Fallbacks: ring.FallbackRule(o.Fallbacks)})
	}
	if o.Peers != nil {
		changes = append(changes, ring.Change{Kind: ring.SetPeers, Peers: *o.Peers})
	}
	if o.Action == "plan" && len(changes)+len(o.Join)+len(o.Leave)+len(o.Remove)+len(o.Replace)+len(o.Weights)+len(o.PerDC) == 0 && o.Replicas == 0 {
		o.Join = []string{"all"}
	}
	for _, name := range o.Join {
		joins, err := waitingNodes(m, v, name)
		if err != nil {
			return nil, err
		}
		for _, g := range joins {
			c := ring.Change{Kind: ring.Join, Member: member.RingMember(g)}
			old, err := m.Predecessor(g)
			if err != nil {
				return nil, fmt.Errorf("the node at %s is to replace %s, but %w. Correct its setting replace", g.Client, g.Replaces, err)
			}
			if old != 0 {
				c.Kind, c.ID = ring.Replace, ring.NodeID(old)
			}
			changes = append(changes, c)
		}
	}
	named := func(kind ring.ChangeKind, names []string) {
		for _, name := range names {
			id, e := memberNamed(m, v, name, kind != ring.Remove && kind != ring.Replace)
			if e != nil && err == nil {
				err = e
			}
			changes = append(changes, ring.Change{Kind: kind, ID: id})
		}
	}
	named(ring.Leave, o.Leave)
	named(ring.Remove, o.Remove)
	for _, r := range o.Replace {
		if kind, ok := replacedByMember(m, v, r); ok {
			named(kind, []string{r.Old})
			continue
		}
		_, e := memberNamed(m, v, r.Old, false)
		if errors.Is(e, errNoMember) && isLiveMember(m, v, r.New) {
			return nil, fmt.Errorf("%w %q: it is no longer a member, or the name is wrong. %q is a member already, so an earlier replacement may have succeeded: "+
				"see rondo admin ring status", errNoMember, r.Old, r.New)
		}
		if e != nil {
			return nil, e
		}
		joins, e := waitingNodes(m, v, r.New)
		if e == nil && len(joins) != 1 {
			e = fmt.Errorf("%q names %d nodes that wait to be admitted: name the replacement of %q by its id, see rondo admin node list", r.New, len(joins), r.Old)
		}
		if e != nil {
			return nil, e
		}
		named(ring.Replace, []string{r.Old})
		changes[len(changes)-1].Member = member.RingMember(joins[0])
	}
	for _, w := range o.Weights {
		named(ring.SetWeight, []string{w.Node})
		changes[len(changes)-1].Weight = w.Weight
	}
	if o.Replicas > 0 || len(o.PerDC) > 0 {
		changes = append(changes, ring.Change{Kind: ring.SetReplicas, Replicas: o.Replicas, PerDC: o.PerDC})
	}
	return changes, err
}

// waitingNodes returns the nodes that wait for admission: the named one, or all.
func waitingNodes(m *member.Membership, v gossip.View, name string) (found []gossip.Member, err error) {
	c := m.View()
	for g := range v.All() {
		if g.Waiting && m.Alive(g.ID) && c.Member(g.ID) == nil && (name == "all" || isNamed(name, g.ID, g.Name, g.Client, g.Forward, g.Admin, g.Gossip, g.Peer)) {
			found = append(found, g)
		}
	}
	switch {
	case name == "all" || len(found) == 1:
		return found, nil
	case len(found) == 0 && isLiveMember(m, v, name):
		return nil, fmt.Errorf("no node %q waits to be admitted: that node is a member already, see rondo admin ring status", name)
	case len(found) == 0:
		return nil, fmt.Errorf("no node %q waits to be admitted: start the new node with an empty data directory, and --join with the address of a member; rondo admin node list shows the waiting nodes", name)
	}
	var choices []string
	for _, g := range found {
		choices = append(choices, member.HexID(g.ID)+" at "+g.Client)
	}
	return nil, ambiguous(name, choices)
}

func ambiguous(name string, choices []string) error {
	return fmt.Errorf("%q names %d nodes: %s. Give the id of the node that you mean", name, len(choices), strings.Join(choices, ", "))
}

// replacedByMember handles a replacement whose new node was admitted meanwhile, as happens after some seconds with rebalance:
// auto. The new node has its share already. So the old node only has to leave, and its share is divided among all remaining
// members. It returns how the old node leaves.
func replacedByMember(m *member.Membership, v gossip.View, r adminapi.Replacement) (ring.ChangeKind, bool) {
	old, err := memberNamed(m, v, r.Old, false)
	if err != nil {
		return 0, false
	}
	with, err := memberNamed(m, v, r.New, true)
	d := m.View().Document
	switch x := d.Member(with); {
	case x != nil && x.Leaving && d.Plan == nil: // the replacement was aborted, and a repeated request must not shrink the cluster
		return 0, false
	case err != nil || with == old || !m.Alive(object.NodeID(with)) && object.NodeID(with) != m.Self():
		return 0, false
	case m.Alive(object.NodeID(old)) || object.NodeID(old) == m.Self():
		return ring.Leave, true
	}
	return ring.Remove, true
}

func isLiveMember(m *member.Membership, v gossip.View, name string) bool {
	id, err := memberNamed(m, v, name, true)
	return err == nil && (m.Alive(object.NodeID(id)) || object.NodeID(id) == m.Self())
}

var errNoMember = errors.New("no member of the ring is named")

// memberNamed finds a member of the ring. If a dead and a live member have the same address, alive says which one to return.
func memberNamed(m *member.Membership, v gossip.View, name string, alive bool) (ring.NodeID, error) {
	c := m.View()
	var found []ring.NodeID
	for i := range c.Document.Members {
		d := &c.Document.Members[i]
		if a := m.AddressesOf(d, v); isNamed(name, a.ID, a.Name, a.Client, a.Forward, a.Admin, a.Gossip, a.Peer) {
			found = append(found, d.ID)
		}
	}
	// Members at different addresses are different machines, also if they share a name and one of them is down.
	clientOf := func(id ring.NodeID) string { return m.AddressesOf(c.Document.Member(id), v).Client }
	apart := slices.ContainsFunc(found, func(id ring.NodeID) bool {
		return m.AddressesOf(c.Document.Member(id), v).Name == name && clientOf(id) != clientOf(found[0])
	})
	if fit := slices.DeleteFunc(slices.Clone(found), func(id ring.NodeID) bool {
		return alive != (m.Alive(object.NodeID(id)) || object.NodeID(id) == m.Self())
	}); len(fit) == 1 && !apart {
		found = fit
	} else if !alive && !apart && len(fit) > 1 {
		found = c.Originals(fit)
	}
	switch len(found) {
	case 0:
		return 0, fmt.Errorf("%w %q: rondo admin ring status shows their names, ids and addresses", errNoMember, name)
	case 1:
	default:
		var choices []string
		for _, id := range found {
			choices = append(choices, member.HexID(object.NodeID(id))+" at "+clientOf(id))
		}
		return 0, ambiguous(name, choices)
	}
	return found[0], nil
}

// isNamed reports whether name is a node's id or one of its aliases: its name and its addresses, of which some may be empty.
func isNamed(name string, id object.NodeID, aliases ...string) bool {
	return name == member.HexID(id) || name == topology.ClientNodeID(id) || name != "" && slices.Contains(aliases, name)
}

// survivorIDs returns the members that remain after a recovery: the named ones, else all that are alive.
func survivorIDs(m *member.Membership, names []string) (ids []ring.NodeID, err error) {
	v := m.Gossip().View()
	for _, name := range names {
		id, err := memberNamed(m, v, name, true)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	if len(names) > 0 {
		return ids, nil
	}
	for _, d := range m.View().Document.Members {
		if m.Alive(object.NodeID(d.ID)) {
			ids = append(ids, d.ID)
		}
	}
	return ids, nil
}

func planOf(m *member.Membership, f *epoch.Figures, changes []ring.Change) *adminapi.Plan {
	if f == nil {
		return nil
	}
	out := &adminapi.Plan{Moves: f.Moves, Bound: f.Bound, Partitions: f.Partitions, Reordered: f.Reordered, AtOnce: f.NothingElse, Warnings: f.Warnings}
	v := m.Gossip().View()
	for _, x := range f.Nodes {
		line := adminapi.PlanNode{ID: member.HexID(object.NodeID(x.ID)), Before: x.Before, After: x.After, In: x.In, Share: x.Share, Joins: x.Joins, Goes: x.Goes}
		if g, ok := v.Get(object.NodeID(x.ID)); ok {
			line.Client, line.Name = g.Client, g.Name
		} else if d := m.View().Member(object.NodeID(x.ID)); d != nil {
			a := m.AddressesOf(d, v)
			line.Client, line.Name = a.Client, a.Name
		}
		line.PeersBefore, line.Peers = x.PeersBefore, x.Peers
		line.DC, line.Rack = labelsAfter(m.View().Document.Member(x.ID), x.ID, changes)
		out.Nodes = append(out.Nodes, line)
	}
	return out
}

// refusalReason explains to people why a change was refused, without names of packages.
func refusalReason(o epoch.Outcome) string {
	text := o.Text
	for _, prefix := range []string{"ring: ", "bad change: ", o.Code.String() + ": ", "not at this stage: "} {
		text = strings.TrimPrefix(text, prefix)
	}
	return text
}
