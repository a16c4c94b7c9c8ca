package benchreport

import (
	"errors"
	"fmt"
	"time"

	"github.com/rondokv/rondo/bench"
)

// Figures are the outcome of Measure. A section that was not measured is zero.
type Figures struct {
	Day      string              `json:"day"`
	Machine  string              `json:"machine"`
	Time     time.Duration       `json:"time_ns"` // Options.Time
	Section  Section             `json:"section,omitempty"`
	Commit   string              `json:"commit,omitempty"`
	Commands bench.CompareReport `json:"commands,omitzero"`
	Outage   bench.OutageReport  `json:"outage,omitzero"`
	Clients  []ClientsRun        `json:"clients,omitempty"`
}

// errIncomplete refuses figures that were not all measured.
var errIncomplete = errors.New("figures are missing")

// Write writes the blocks of the figures into a page.
func (f Figures) Write(p Page) error {
	blocks := f.blocks()
	if len(blocks) == 0 {
		return fmt.Errorf("write %s: %w", p.path, errIncomplete)
	}
	for _, b := range blocks {
		if err := p.Write(b); err != nil {
			return err
		}
	}
	return nil
}

// blocks returns nothing if figures are missing.
func (f Figures) blocks() []Block {
	hasCommands, hasOutage := len(f.Commands.Servers) == 2, len(f.Outage.Run.Seconds) > 0
	switch {
	case f.Section == Full && hasCommands && hasOutage:
		return []Block{f.commandsBlock(), f.outageBlock()}
	case f.Section == Commands && hasCommands:
		return []Block{f.commandsBlock()}
	case f.Section == Clients && len(f.Clients) > 0:
		return []Block{f.clientsBlock()}
	case f.Section == NodeDeath && hasOutage:
		return []Block{f.outageBlock()}
	}
	return nil
}

// The least Options.Time whose figures are worth comparing.
const (
	leastFull    = 5 * time.Minute
	leastSection = time.Minute
)

// heading introduces a table that compares Rondo with Redis.
func (f Figures) heading(machine string, version func(server int) string, setup string) string {
	setup += pairOrder
	if f.Time < leastSection || f.Section == Full && f.Time < leastFull {
		setup += ". **This was a short run, so its figures are unreliable**"
	}
	return heading{f.Day, machine, versions(f.Commit, version), setup}.String()
}
