package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/rondokv/rondo/internal/admin/adminapi"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// minTopInterval is longer than nodes keep their samples, so two queries never get the same sample.
const minTopInterval = time.Second

// top is one run of rondo admin top.
type top struct {
	adminFlags
	interval time.Duration
	once     bool

	before map[string]adminapi.NodeStats // the last sample of each node
	shown  bool                          // a sample has been printed
}

// topSample is one screen, or one line of --json.
type topSample struct {
	Time     time.Time          `json:"time"`
	Health   adminapi.Health    `json:"health,omitzero"`
	Nodes    []topNode          `json:"nodes,omitempty"`
	Activity *adminapi.Activity `json:"activity,omitempty"`
	// ActivityError says why there is no activity, and Error why there is nothing at all.
	ActivityError string `json:"activity_error,omitempty"`
	Error         string `json:"error,omitempty"`
}

type topNode struct {
	ID    string              `json:"id"`
	Name  string              `json:"name"` // the id if the node has no name of its own
	State string              `json:"state"`
	Rates *adminapi.Rates     `json:"rates,omitempty"` // nil: there are no two samples to compare
	Stats *adminapi.NodeStats `json:"stats,omitempty"` // nil: the node gave no answer
}

func newTop(p process) *cobra.Command {
	t := &top{adminFlags: adminFlags{p: p}}
	cmd := &cobra.Command{
		Use: "top", Short: "Show the load of each node, hot keys and slow commands, live", Args: cobra.NoArgs,
		Long: `Show the health of the ring, the load of each node, the keys that get the most
commands, and the latest slow commands. On a terminal the screen is redrawn until
you press Ctrl-C. Into a pipe or a file, the samples are printed one after another.

Keys and commands need the password if the nodes have one. Otherwise they are shown
only on the machine of the node at --addr.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if t.interval < minTopInterval {
				return fmt.Errorf("--interval %v: expected at least %v", t.interval, minTopInterval)
			}
			first := minTopInterval
			if t.once && cmd.Flags().Changed("interval") {
				first = t.interval
			}
			return t.run(cmd.Context(), first)
		},
	}
	t.bindNode(cmd)
	f := cmd.Flags()
	f.StringVar(&t.password, "password", "", "requirepass of the node or password of --user, needed to see keys and commands (or RONDO_REQUIREPASS)")
	f.DurationVar(&t.interval, "interval", 2*time.Second, "time between samples")
	f.BoolVar(&t.once, "once", false, "print one sample, measured over a second or over --interval, and exit")
	f.BoolVar(&t.asJSON, "json", false, "print each sample as one line of JSON")
	return cmd
}

// run shows samples until ctx ends. It fails only if the node cannot be asked at the start; later it shows the error and keeps trying.
func (t *top) run(ctx context.Context, wait time.Duration) error {
	if _, err := t.sample(ctx); err != nil { // rates need two samples, and this one also starts the sampling of keys
		return err
	}
	for ; ; wait = t.interval {
		_ = sleep.For(ctx, wait)
		s, err := t.sample(ctx)
		switch {
		case err != nil && t.once:
			return err
		case ctx.Err() != nil && !t.once:
			return nil
		case err != nil:
			s = topSample{Time: time.Now(), Error: err.Error()}
		}
		if err := t.show(&s); err != nil || t.once {
			return err
		}
	}
}

// sample asks the node for the ring, the stats and the activity. It asks for all three at once, since each may wait for a slow member.
func (t *top) sample(ctx context.Context) (topSample, error) {
	var (
		asked                 sync.WaitGroup
		stats                 adminapi.Stats
		activity              adminapi.Activity
		statsErr, activityErr error
	)
	client := t.client()
	asked.Go(func() { stats, statsErr = client.Stats(ctx) })
	asked.Go(func() { activity, activityErr = client.Activity(ctx) })
	ring, _, err := t.ring(ctx)
	asked.Wait()
	if err := cmp.Or(err, statsErr); err != nil {
		return topSample{}, err
	}
	s := topSample{Time: time.Now(), Health: ring.Health, Nodes: topNodes(ring, t.before, stats.Nodes), Activity: &activity}
	if activityErr != nil {
		s.Activity, s.ActivityError = nil, activityErr.Error()
	}
	t.before = map[string]adminapi.NodeStats{}
	for _, n := range stats.Nodes {
		t.before[n.ID] = n
	}
	return s, nil
}

// topNodes returns a line for each member, sorted by name.
func topNodes(ring *adminapi.Ring, before map[string]adminapi.NodeStats, now []adminapi.NodeStats) (nodes []topNode) {
	members := ring.Members
	if len(members) == 0 && ring.Local != nil {
		members = []adminapi.Member{*ring.Local}
	}
	for _, m := range members {
		n := topNode{ID: m.ID, Name: ring.Label(m.ID), State: memberState(&m)}
		if i := slices.IndexFunc(now, func(s adminapi.NodeStats) bool { return s.ID == m.ID }); i >= 0 {
			if n.Stats = &now[i]; n.Stats.Starting {
				n.State = "STARTING"
			}
			if rates, ok := adminapi.RatesBetween(before[m.ID], now[i]); ok {
				n.Rates = &rates
			}
		}
		nodes = append(nodes, n)
	}
	slices.SortStableFunc(nodes, func(a, b topNode) int { return compareNames(a.Name, b.Name) })
	return nodes
}

// The control sequences that redraw a terminal.
const (
	cursorHome  = "\x1b[H"
	eraseLine   = "\x1b[K" // from the cursor on
	eraseBelow  = "\x1b[J"
	eraseScreen = "\x1b[2J"
)

func (t *top) show(s *topSample) error {
	if t.asJSON {
		return json.NewEncoder(t.p.out).Encode(s)
	}
	var text string
	switch size := terminalSize(t.p); {
	case size == (screen{}) || t.once:
		text = strings.Join(screen{columns: size.columns}.draw(s, t.node.Flags), "\n") + "\n"
		if t.shown {
			text = "\n" + text
		}
	default:
		// The last row is for the cursor. The last column stays empty too, since erasing from there would erase its character.
		lines := screen{columns: size.columns - 1, rows: size.rows - 1}.draw(s, t.node.Flags)
		text = cursorHome + strings.Join(lines, eraseLine+"\n") + eraseLine + "\n" + eraseBelow
		if !t.shown {
			text = eraseScreen + text
		}
	}
	t.shown = true
	_, err := io.WriteString(t.p.out, text)
	return err
}

// terminalSize returns the size of the terminal that the process prints to; zero if there is no terminal that can be redrawn.
func terminalSize(p process) screen {
	if f, ok := p.out.(*os.File); ok && p.variable("TERM") != "dumb" {
		if columns, rows, err := term.GetSize(int(f.Fd())); err == nil && columns > 1 && rows > 1 {
			return screen{columns, rows}
		}
	}
	return screen{}
}
