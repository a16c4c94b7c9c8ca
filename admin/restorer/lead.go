package restorer

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// Lead takes a step on all members. For adminapi.RestoreBegin, req.From must name the repository. After an error no node has switched.
// Call RestartIfSwitching once the reply has been sent.
func (r *Restorer) Lead(ctx context.Context, req adminapi.RestoreRequest) (adminapi.RestoreStatus, error) {
	core, _ := r.o.Serving()
	if core == nil {
		return adminapi.RestoreStatus{}, errors.New("this node is starting: wait with rondo admin ring wait --healthy")
	}
	switch req.Step {
	case adminapi.RestoreBegin:
		return r.begin(ctx, req)
	case adminapi.RestorePoll:
		p := r.askAll(order{Step: stepPoll, ID: req.ID})
		return p, failure(p)
	case adminapi.RestoreCheck:
		p := r.askAll(order{Step: stepCheck, ID: req.ID})
		return p, failure(p)
	case adminapi.RestoreSwitch:
		if err := r.fenceAndCheck(req.ID); err != nil {
			r.askAll(order{Step: stepUnfence, ID: req.ID})
			return adminapi.RestoreStatus{}, err
		}
		return r.askAll(order{Step: stepSwitch, ID: req.ID}), nil
	case adminapi.RestoreCancel:
		p := r.askAll(order{Step: stepCancel, ID: req.ID})
		if req.ID == "" {
			return p, failure(p)
		}
		return p, nil // each line says that the restore was cancelled
	case adminapi.RestoreFinish:
		return r.finish(core, req.Replace)
	}
	return adminapi.RestoreStatus{}, fmt.Errorf("unknown step %q", req.Step)
}

// fenceAndCheck returns nil if all members may switch now. Any member can store a key on another member, so no member checks before all
// have closed their fences.
func (r *Restorer) fenceAndCheck(id string) error {
	began := time.Now()
	for _, step := range []step{stepFence, stepCheck} {
		if err := failure(r.askAll(order{Step: step, ID: id})); err != nil {
			return err
		}
	}
	if time.Since(began) > fenceLease-ask.Timeout { // a fence could open while other members switch
		return errors.New("the last check of the nodes has taken too long: restore again")
	}
	return nil
}

var errChanging = errors.New("the ring is being changed: wait with rondo admin ring wait --healthy")

func (r *Restorer) begin(ctx context.Context, req adminapi.RestoreRequest) (p adminapi.RestoreStatus, err error) {
	b, err := r.choice(ctx, req)
	if err != nil {
		return p, err
	}
	was := b.coverage.Document
	o := order{Step: stepProbe, ID: rand.Text(), Replace: req.Replace, Location: req.From, Backup: b.Ref()}
	o.To = founding.Restore{Word: o.ID, Name: r.o.Name, Site: new(founding.Site)}
	nodes, d := r.running()
	if d != nil {
		if d.Stage != ring.Stable {
			return p, errChanging
		}
		o.Epoch, o.To.Name, o.To.Site.Founders = uint64(d.Epoch), d.Name, d.Founders
	}
	if was != nil && was.Name != o.To.Name && !req.Rename {
		return p, fmt.Errorf("the backup %s is of the cluster named %s, and this cluster is named %s. If it is the right backup, add --rename",
			b.Name, was.Name, o.To.Name)
	}
	if err := r.probe(o); err != nil {
		return p, err
	}
	members := membersOf(b.Backup, was)
	o.Step = stepPrepare
	if req.Reshape || !b.fits(len(nodes), o.To.Site.Founders) {
		o.Step, o.Nearest, members = stepMerge, d != nil && d.Nearest, nodes
		if o.Shape, err = r.newShape(b, nodes, d); err != nil {
			return p, err
		}
	}
	if b.point != nil {
		o.Step, o.Point = stepReplay, b.point
	}
	var warnings []string
	o.To.Site.Seats, warnings = assign(nodes, members)
	p = r.askAll(o)
	if err := failure(p); err != nil {
		r.askAll(order{Step: stepCancel, ID: o.ID})
		return p, err
	}
	p.Name, p.Began, p.Absent, p.Reshaped = b.Name, b.Began, len(b.Missing), o.Step != stepPrepare
	if b.point != nil {
		p.At, warnings = b.point.Time(), append(warnings, b.point.Warnings...)
	}
	p.Warnings = append(warnings, b.coverage.Warnings...)
	return p, nil
}

// running returns the members of the running ring with their present addresses, and its document; nil for a node without a ring.
func (r *Restorer) running() ([]ring.Member, *ring.Document) {
	_, m := r.o.Serving()
	if m == nil {
		return []ring.Member{{Node: ring.Node{ID: ring.NodeID(r.o.Self), Weight: r.o.Weight}, Client: r.o.Client}}, nil
	}
	d, v := m.View().Document, m.Gossip().View()
	nodes := slices.Clone(d.Members)
	for i := range nodes {
		n := &nodes[i]
		a := m.AddressesOf(n, v)
		n.Client, n.Forward, n.Peer, n.Gossip = a.Client, a.Forward, a.Peer, a.Gossip
	}
	return nodes, d
}

const silentText = "the node is down, or did not answer in time"

// probe gives a stepProbe to all members, and returns why the restore cannot begin.
func (r *Restorer) probe(o order) error {
	p := r.askAll(o)
	if slices.ContainsFunc(p.Nodes, func(l adminapi.NodeRestore) bool { return l.Error == silentText }) {
		return fmt.Errorf("%w\nA restore needs all nodes. Start each node that does not answer. "+
			"If a node is lost, remove it with rondo admin node remove, or restore onto a new cluster", failure(p))
	}
	return failure(p)
}

// askAll gives an order to all members, and returns a line for each. This node obeys last.
func (r *Restorer) askAll(o order) adminapi.RestoreStatus {
	nodes, _ := r.running()
	lines := map[string]adminapi.NodeRestore{}
	if core, m := r.o.Serving(); m != nil {
		body, _ := json.Marshal(o) // an order has only texts and numbers
		for _, answer := range core.AskAll(ask.Restore, body) {
			var line adminapi.NodeRestore
			if json.Unmarshal(answer, &line) == nil {
				lines[line.Node] = line
			}
		}
	}
	lines[member.HexID(r.o.Self)] = r.obey(o)
	p := adminapi.RestoreStatus{ID: o.ID}
	for _, n := range nodes {
		id := member.HexID(object.NodeID(n.ID))
		line, answered := lines[id]
		if !answered {
			line = adminapi.NodeRestore{Node: id, Client: n.Client, Stage: adminapi.RestoreFailed, Error: silentText}
		}
		p.Nodes = append(p.Nodes, line)
	}
	slices.SortFunc(p.Nodes, func(a, b adminapi.NodeRestore) int { return cmp.Compare(a.Client, b.Client) })
	return p
}

// failure returns the errors of the nodes; each text stands once.
func failure(p adminapi.RestoreStatus) error {
	var errs []error
	clients := map[string][]string{}
	for _, l := range p.Nodes {
		if l.Stage == adminapi.RestoreFailed {
			clients[l.Error] = append(clients[l.Error], l.Client)
		}
	}
	for _, l := range p.Nodes {
		if failed := clients[l.Error]; len(failed) > 0 && failed[0] == l.Client {
			errs = append(errs, fmt.Errorf("%s: %s", strings.Join(failed, ", "), l.Error))
		}
	}
	return errors.Join(errs...)
}
