package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/rondokv/rondo/deploy/controller/decide"
)

// maxAsked limits the pods that Ring tries.
const maxAsked = 3

var errNoPod = errors.New("no pod has started")

// ringPage is GET /admin/ring.
type ringPage struct {
	Self, State, Stage string
	Epoch              uint64
	LeftBehind         bool `json:"left_behind"`
	Health             struct {
		Verdict  string
		Changing bool
	}
	Members []memberLine
}

type memberLine struct {
	ID, Name, Client, DC, Rack string
	Alive, Leaving             bool
}

// Ring returns the ring, and the pod whose view it is. A member without a quorum may be behind, so Ring then asks further pods, and takes
// the newest ring.
func (c Client) Ring(ctx context.Context, pods []decide.Pod) (ring *decide.Ring, source decide.Pod, err error) {
	var newest ringPage
	var failure error
	for _, pod := range candidates(pods) {
		var page ringPage
		var view *decide.Ring
		if err = c.call(ctx, pod, "/admin/ring", nil, &page); err == nil {
			view, err = c.ringOf(page, pod)
		}
		if err != nil {
			failure = cmp.Or(failure, fmt.Errorf("%s: %w", decide.PodName(c.Set, pod.Ordinal), err))
			continue
		}
		if page.Epoch >= newest.Epoch {
			newest, ring, source = page, view, pod
		}
		if newest.Health.Verdict != "NO QUORUM" {
			break
		}
	}
	if ring == nil {
		return nil, source, cmp.Or(failure, errNoPod)
	}
	return ring, source, nil
}

// candidates returns the pods to ask, the most promising first.
func candidates(pods []decide.Pod) []decide.Pod {
	var serving, others []decide.Pod
	for _, p := range pods {
		switch {
		case p.IP == "":
		case p.Ready() && !p.Terminating():
			serving = append(serving, p)
		default:
			others = append(others, p)
		}
	}
	all := slices.Concat(serving, others)
	return all[:min(len(all), maxAsked)]
}

// ringOf fails if it cannot match the members with the pods, because the controller would take a member's pod for surplus.
func (c Client) ringOf(page ringPage, asked decide.Pod) (*decide.Ring, error) {
	self := slices.IndexFunc(page.Members, func(m memberLine) bool { return m.ID == page.Self })
	if page.State != "formed" || page.LeftBehind || self < 0 {
		return nil, errors.New("the node is starting, or is no member")
	}
	r := &decide.Ring{Healthy: page.Health.Verdict == "HEALTHY", Planned: page.Stage != "stable", Changing: page.Health.Changing}
	for _, m := range page.Members {
		ordinal := c.ordinalOf(m, page.Members[self].DC)
		if m.Alive && ordinal != decide.None && slices.ContainsFunc(r.Members, func(o decide.Member) bool { return o.Alive && o.Ordinal == ordinal }) {
			return nil, fmt.Errorf("two running members have the name %s", decide.PodName(c.Set, ordinal))
		}
		r.Members = append(r.Members, decide.Member{ID: m.ID, Ordinal: ordinal, Rack: m.Rack, Alive: m.Alive, Leaving: m.Leaving})
	}
	if r.Members[self].Ordinal != asked.Ordinal {
		return nil, errors.New("the node has neither the address nor the name of its pod")
	}
	return r, nil
}

// ordinalOf knows a member by its address, which includes the namespace. If the user advertises other addresses, the name must do.
func (c Client) ordinalOf(m memberLine, datacenter string) int {
	host, _, _ := net.SplitHostPort(m.Client)
	pod, domain, _ := strings.Cut(host+".", ".")
	service, _, _ := strings.Cut(c.Domain, ".")
	switch {
	case strings.HasPrefix(domain, c.Domain+"."):
		return decide.Ordinal(c.Set, pod)
	case strings.HasPrefix(domain, service+".") && strings.Contains(domain, ".svc."), m.DC != datacenter:
		return decide.None
	}
	return decide.Ordinal(c.Set, m.Name)
}

// Advice returns a member's capacity advice.
func (c Client) Advice(ctx context.Context, member decide.Pod) (*decide.Advice, error) {
	var page struct {
		Advice struct {
			Action  string
			Wanted  int
			Reasons []struct{ Text string }
		}
	}
	if err := c.call(ctx, member, "/admin/advise", nil, &page); err != nil {
		return nil, err
	}
	if a := page.Advice; a.Action != "keep" && len(a.Reasons) > 0 {
		return &decide.Advice{Wanted: a.Wanted, Reason: a.Reasons[0].Text}, nil
	}
	return &decide.Advice{Wanted: decide.None}, nil
}

// change is the request of POST /admin/order. It has no field that could remove a dead member or accept data loss.
type change struct {
	Action string   `json:"action"`
	Leave  []string `json:"leave"`
	By     string   `json:"by"`
}

// outcome is the reply of POST /admin/order.
type outcome struct {
	OK         bool
	Code, Text string
	Figures    struct {
		Nodes []struct {
			Name       string
			ShortBytes int64 `json:"short_bytes"`
		}
	}
}

// Leave begins the leave of some members, unless another member lacks the disk space for their data. It is safe to repeat.
func (c Client) Leave(ctx context.Context, member decide.Pod, ids []string) error {
	preview, err := c.post(ctx, member, "preview", ids)
	if err != nil {
		return err
	}
	for _, n := range preview.Figures.Nodes {
		if n.ShortBytes > 0 {
			return fmt.Errorf("%s lacks the disk space for their data. Enlarge the volumes, or return to the previous size", n.Name)
		}
	}
	_, err = c.post(ctx, member, "leave", ids)
	return err
}

func (c Client) post(ctx context.Context, member decide.Pod, action string, ids []string) (o outcome, err error) {
	err = c.call(ctx, member, "/admin/order", change{Action: action, Leave: ids, By: "rondo-controller"}, &o)
	if err == nil && !o.OK {
		err = errors.New(strings.TrimSuffix(o.Code+": "+o.Text, ": "))
	}
	return o, err
}
