package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/rondokv/rondo/deploy/controller/internal/decide"
)

// maxAsked limits the pods that Ring tries.
const maxAsked = 3

var errNoPod = errors.New("no pod has started")

// ringPage is GET /admin/ring.
type ringPage struct {
	State, Stage string
	Epoch        uint64
	LeftBehind   bool `json:"left_behind"`
	Health       struct {
		Verdict  string
		Changing bool
	}
	Members []struct {
		ID, Client, Rack string
		Alive, Leaving   bool
	}
}

// Ring returns the ring, and the pod whose view it is. A member without a quorum may be behind, so Ring then asks further pods, and takes
// the newest ring.
func (c Client) Ring(ctx context.Context, pods []decide.Pod) (*decide.Ring, decide.Pod, error) {
	var newest ringPage
	var source decide.Pod
	var failure error
	for _, pod := range candidates(pods) {
		var page ringPage
		err := c.call(ctx, pod, "/admin/ring", nil, &page)
		if err == nil && (page.State != "formed" || page.LeftBehind || len(page.Members) == 0) {
			err = errors.New("the node is starting, or is no member")
		}
		if err != nil {
			failure = cmp.Or(failure, fmt.Errorf("%s: %w", decide.PodName(c.Set, pod.Ordinal), err))
			continue
		}
		if page.Epoch >= newest.Epoch {
			newest, source = page, pod
		}
		if newest.Health.Verdict != "NO QUORUM" {
			break
		}
	}
	if len(newest.Members) == 0 {
		return nil, source, cmp.Or(failure, errNoPod)
	}
	return c.ringOf(newest), source, nil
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

func (c Client) ringOf(page ringPage) *decide.Ring {
	r := &decide.Ring{Healthy: page.Health.Verdict == "HEALTHY", Planned: page.Stage != "stable", Changing: page.Health.Changing}
	for _, m := range page.Members {
		member := decide.Member{ID: m.ID, Ordinal: decide.None, Rack: m.Rack, Alive: m.Alive, Leaving: m.Leaving}
		// The ring keeps the address of a dead member, but not its name. A user may have added the cluster's domain to the address.
		host, _, _ := net.SplitHostPort(m.Client)
		if pod, _, ours := strings.Cut(host+".", "."+c.Domain+"."); ours {
			member.Ordinal = decide.Ordinal(c.Set, pod)
		}
		r.Members = append(r.Members, member)
	}
	return r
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
	if err != nil && !errors.Is(err, errBadRequest) { // release 0.5 has no preview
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
