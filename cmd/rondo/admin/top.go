package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/stdx"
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
	Time     time.Time            `json:"time"`
	Health   adminapi.Health      `json:"health,omitzero"`
	Nodes    []topNode            `json:"nodes,omitempty"`
	Users    []adminapi.UserRates `json:"users,omitempty"` // the active users, busiest first
	Activity *adminapi.Activity   `json:"activity,omitempty"`
	// ActivityError says why there is no activity, and Error why there is nothing at all.
	ActivityError string `json:"activity_error,omitempty"`
	Error         string `json:"error,omitempty"`
}

type topNode struct {
	ID    string              `json:"id"`
	Name  string              `json:"name"` // the id if the node has no name of its own
	State string              `json:"state"`
	Rates *adminapi.Rates     `json:"rates,omitempty"` // nil: the samples have no adminapi.Baseline
	Stats *adminapi.NodeStats `json:"stats,omitempty"` // nil: the node gave no answer
}

func newTop(p cli.Process) *cobra.Command {
	t := &top{adminFlags: adminFlags{p: p}}
	cmd := &cobra.Command{
		Use: "top", Short: "Show the load of each node and user, hot keys and slow commands", Args: cobra.NoArgs,
		Long: `Show the health of the ring, the load of each node and of each user, the keys that
get the most commands, and the latest slow commands. On a terminal the screen is
redrawn until you press Ctrl-C. Into a pipe or a file, the samples are printed one
after another.

CMD/S includes refused commands and the commands that scripts call. P50 and P99
are estimates, which may be off by a factor of two.

A user's figures are summed over all nodes. BUSY is how many of the user's
connections wait for a reply, on average. Blocked connections do not count.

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
	conf.DurationVar(f, &t.interval, "interval", 2*time.Second, "time between samples")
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
		_ = stdx.Sleep(ctx, wait)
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
	s.Users = adminapi.UserRatesBetween(slices.Collect(maps.Values(t.before)), stats.Nodes)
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
		return json.NewEncoder(t.p.Out).Encode(s)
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
	_, err := io.WriteString(t.p.Out, text)
	return err
}

// terminalSize returns the size of the terminal that the process prints to; zero if there is no terminal that can be redrawn.
func terminalSize(p cli.Process) screen {
	if f, ok := p.Out.(*os.File); ok && p.Variable("TERM") != "dumb" {
		if columns, rows, err := term.GetSize(int(f.Fd())); err == nil && columns > 1 && rows > 1 {
			return screen{columns, rows}
		}
	}
	return screen{}
}

// screen is the space for a sample of rondo admin top. A size of 0 has no limit.
type screen struct{ columns, rows int }

const (
	// topEntries is how many users, hot keys and slow commands are each shown at most.
	topEntries = 10
	// topCommandBytes is where the text of a slow command is cut.
	topCommandBytes = 200
	// topNameBytes is where the name of a user or a client is cut.
	topNameBytes = 24
)

// draw returns the lines of a sample. They fit the screen, and have no control characters. flags are the user's, for suggested commands.
func (sc screen) draw(s *topSample, flags string) []string {
	clock := s.Time.Format(time.TimeOnly)
	if s.Error != "" {
		return sc.fit(sc.wrap(clock + "  no answer, trying again: " + s.Error))
	}
	lines := sc.wrap(fmt.Sprintf("%s  %s  %s", clock, s.Health.Verdict, strings.Join(s.Health.Reasons, " ")))
	if s.Health.Next != "" {
		lines = append(lines, sc.wrap("Next: "+withFlags(s.Health.Next, flags))...)
	}
	// The nodes come first, but leave half of the screen to the users and the activity.
	nodeRows := len(s.Nodes)
	if sc.rows > 0 {
		nodeRows = max(sc.rows-sc.rows/2-len(lines)-3, 2) // 3: an empty line, the header and the total
	}
	lines = append(append(lines, ""), sc.nodeTable(s.Nodes, nodeRows)...)
	if slices.ContainsFunc(s.Nodes, func(n topNode) bool { return n.State == "up" && n.Stats == nil }) {
		lines = append(lines, sc.wrap("A node that is up without figures is slow.")...)
	}
	if names := withoutRates(s.Nodes); len(names) > 0 {
		lines = append(lines, sc.wrap("No rates from "+strings.Join(names, ", ")+" yet. The total and the users cover only the other nodes.")...)
	}
	if len(s.Users) > 0 {
		lines = slices.Concat(lines, []string{""}, userTable(s.Users, sc.entries(len(lines), 3)))
	}
	if s.Activity == nil {
		return sc.fit(append(append(lines, ""), sc.wrap("Hot keys and slow commands are not shown: "+s.ActivityError)...))
	}
	entries := sc.entries(len(lines), 2)
	return sc.fit(slices.Concat(lines, []string{""}, hotKeyTable(s.Activity, entries), []string{""}, slowTable(s, entries)))
}

// withoutRates returns the names of the nodes that serve clients, but have no rates.
func withoutRates(nodes []topNode) (names []string) {
	for _, n := range nodes {
		if n.Stats != nil && !n.Stats.Starting && n.Rates == nil {
			names = append(names, n.Name)
		}
	}
	return names
}

// entries returns the length of each of some tables that share the screen below the used rows.
func (sc screen) entries(used, tables int) int {
	if sc.rows == 0 {
		return topEntries
	}
	return min(max((sc.rows-used)/tables-2, 1), topEntries) // 2: an empty line and the header
}

// fit cuts lines to the screen. It replaces all that is not printable, wherever it came from.
func (sc screen) fit(lines []string) []string {
	if sc.rows > 0 {
		lines = lines[:min(len(lines), sc.rows)]
	}
	for i, line := range lines {
		runes := []rune(strings.TrimRight(line, " "))
		for j, r := range runes {
			if !unicode.IsPrint(r) {
				runes[j] = '?'
			}
		}
		if sc.columns > 0 && len(runes) > sc.columns {
			runes = append(runes[:sc.columns-1], '>')
		}
		lines[i] = string(runes)
	}
	return lines
}

// wrap breaks a text between words.
func (sc screen) wrap(text string) (lines []string) {
	for sc.columns > 0 && len(text) > sc.columns {
		at := strings.LastIndexByte(text[:sc.columns+1], ' ')
		if at <= 0 {
			break
		}
		lines, text = append(lines, text[:at]), text[at+1:]
	}
	return append(lines, text)
}

// nodeTable returns a line for at most limit nodes, and their total. It drops columns until the table fits.
func (sc screen) nodeTable(nodes []topNode, limit int) []string {
	rows := [][]string{{"NAME", "STATE", "CMD/S", "ERR/S", "P50", "P99", "CPU", "MEMORY", "DISK", "KEYS", "CLIENTS", "WAIT"}}
	shown := mostTelling(nodes, limit)
	for _, n := range shown {
		rows = append(rows, nodeRow(n))
	}
	if len(nodes) > 1 {
		rows = append(rows, totalRow(nodes))
	}
	lines := columnsOf(rows, 0, 1)
	for _, name := range []string{"P50", "ERR/S", "DISK", "KEYS", "CLIENTS", "MEMORY", "CPU", "WAIT"} {
		if sc.columns == 0 || utf8.RuneCountInString(lines[0]) <= sc.columns {
			break
		}
		at := slices.Index(rows[0], name)
		for i := range rows {
			rows[i] = slices.Delete(rows[i], at, at+1)
		}
		lines = columnsOf(rows, 0, 1)
	}
	if hidden := len(nodes) - len(shown); hidden > 0 {
		lines = append(lines, fmt.Sprintf("%d more nodes do not fit; --once prints all of them", hidden))
	}
	return lines
}

// mostTelling returns all nodes if there are at most limit. Otherwise it leaves one line free, and keeps the nodes that are not up, then
// the busiest.
func mostTelling(nodes []topNode, limit int) []topNode {
	if len(nodes) <= limit {
		return nodes
	}
	load := func(n topNode) float64 { return cmp.Or(n.Rates, new(adminapi.Rates)).Commands }
	return slices.SortedStableFunc(slices.Values(nodes), func(a, b topNode) int {
		return cmp.Or(b2i(a.State == "up")-b2i(b.State == "up"), cmp.Compare(load(b), load(a)))
	})[:limit-1]
}

func nodeRow(n topNode) []string {
	rates, gauges := []string{"-", "-", "-", "-", "-"}, []string{"-", "-", "-", "-", "-"}
	if r := n.Rates; r != nil {
		rates = []string{rateText(r.Commands), rateText(r.Errors), estimateText(r.P50Ms), estimateText(r.P99Ms), fmt.Sprintf("%.0f%%", 100*r.CPU)}
	}
	if s := n.Stats; s != nil && !s.Starting {
		gauges = []string{shortSize(s.MemoryBytes), shortSize(s.DiskBytes), strconv.FormatInt(s.Keys, 10), strconv.Itoa(s.Clients), admissionText(s.Admission)}
	}
	return slices.Concat([]string{n.Name, n.State}, rates, gauges)
}

// admissionText shows the wait for admission. A starting node has no such figure.
func admissionText(a *adminapi.Admission) string {
	switch {
	case a == nil:
		return "-"
	case a.WaitMs == 0:
		return "0"
	}
	return millisText(a.WaitMs)
}

// totalRow adds up the nodes. It leaves out the times, which have no sum, and the keys, of which each node has copies.
func totalRow(nodes []topNode) []string {
	var rates adminapi.Rates
	var sum adminapi.NodeStats
	for _, n := range nodes {
		if r := n.Rates; r != nil {
			rates.Commands, rates.Errors, rates.CPU = rates.Commands+r.Commands, rates.Errors+r.Errors, rates.CPU+r.CPU
		}
		if s := n.Stats; s != nil {
			sum.MemoryBytes, sum.DiskBytes, sum.Clients = sum.MemoryBytes+s.MemoryBytes, sum.DiskBytes+s.DiskBytes, sum.Clients+s.Clients
		}
	}
	return []string{
		"total", "", rateText(rates.Commands), rateText(rates.Errors), "", "", fmt.Sprintf("%.0f%%", 100*rates.CPU),
		shortSize(sum.MemoryBytes), shortSize(sum.DiskBytes), "", strconv.Itoa(sum.Clients), "",
	}
}

// userTable returns a line for at most limit users.
func userTable(users []adminapi.UserRates, limit int) []string {
	rows := [][]string{{"USER", "CMD/S", "IN SCRIPTS", "IN/S", "OUT/S", "BUSY"}}
	for _, u := range users[:min(len(users), limit)] {
		rows = append(rows, []string{
			cutText(u.Name.String(), topNameBytes), rateText(u.Commands), rateText(u.Scripted),
			shortSize(int64(u.BytesIn)), shortSize(int64(u.BytesOut)), fmt.Sprintf("%.2f", u.Busy),
		})
	}
	return columnsOf(rows, 0)
}

const deniedText = "your user's rights hide them"

func hotKeyTable(a *adminapi.Activity, limit int) []string {
	switch {
	case len(a.HotKeys) > 0:
	case slices.Contains(a.Denied, adminapi.PartHotKeys):
		return []string{"Hot keys: none, or " + deniedText}
	default:
		return []string{"Hot keys: none"}
	}
	rows := [][]string{{"CMD/S", "WRITES/S", "DB", "HOT KEY"}}
	for _, k := range a.HotKeys[:min(len(a.HotKeys), limit)] {
		name := wordText(k.Key)
		if k.Cut() {
			name += fmt.Sprintf("... (%d bytes)", k.KeyBytes)
		}
		rows = append(rows, []string{rateText(k.PerSecond), rateText(k.WritesPerSecond), strconv.Itoa(k.DB), name})
	}
	return columnsOf(rows, 3)
}

func slowTable(s *topSample, limit int) []string {
	slow := s.Activity.Slow
	switch {
	case slices.Contains(s.Activity.Denied, adminapi.PartSlow):
		return []string{"Slow commands: " + deniedText}
	case len(slow) == 0:
		return []string{"Slow commands: none"}
	}
	rows := [][]string{{"AGO", "TOOK", "NODE", "USER", "DB", "CLIENT", "SLOW COMMAND"}}
	for _, c := range slow[:min(len(slow), limit)] {
		node, now := c.Node, s.Time.UnixMilli()
		if i := slices.IndexFunc(s.Nodes, func(n topNode) bool { return n.ID == c.Node }); i >= 0 {
			if node = s.Nodes[i].Name; s.Nodes[i].Stats != nil {
				now = s.Nodes[i].Stats.TimeMs // this machine's clock may differ
			}
		}
		client := cutText(cmp.Or(c.ClientName.String(), c.Client), topNameBytes)
		user := cli.OrDash(cutText(c.User.String(), topNameBytes))
		rows = append(rows, []string{
			ageText(now - c.TimeMs), millisText(float64(c.DurationUs) / 1000), node, user, strconv.Itoa(c.DB), client, commandText(c),
		})
	}
	return columnsOf(rows, 2, 3, 5, 6)
}

// commandText returns a slow command, and notes on it. An argument cannot pass for a note, because a word with a space has quotes.
func commandText(c adminapi.SlowCommand) string {
	var words []string
	for _, arg := range c.Args {
		words = append(words, wordText(arg))
	}
	for i, omitted := range c.OmittedBytes {
		if omitted > 0 {
			words[i] += fmt.Sprintf("... (%d more bytes)", omitted)
		}
	}
	if c.OmittedArgs > 0 {
		words = append(words, fmt.Sprintf("... (%d more arguments)", c.OmittedArgs))
	}
	text := cutText(strings.Join(words, " "), topCommandBytes)
	if c.Partitions > 0 {
		text += fmt.Sprintf("  (partitions: %d)", c.Partitions)
	}
	return text
}

// columnsOf aligns the cells of rows: to the left in the columns that left names, and otherwise to the right.
func columnsOf(rows [][]string, left ...int) []string {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	for _, i := range left {
		widths[i] = -widths[i]
	}
	var lines []string
	for _, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = fmt.Sprintf("%*s", widths[i], cell)
		}
		lines = append(lines, strings.Join(cells, "  "))
	}
	return lines
}

// wordText returns a key or an argument as you would type it in redis-cli.
func wordText(t adminapi.Text) string {
	text := t.String()
	if text == "" || strings.ContainsAny(text, ` \'`) {
		return `"` + text + `"`
	}
	return text
}

func cutText(ascii string, limit int) string {
	if len(ascii) > limit {
		return ascii[:limit-3] + "..."
	}
	return ascii
}

func rateText(perSecond float64) string {
	if perSecond >= 0.05 && perSecond < 9.95 {
		return fmt.Sprintf("%.1f", perSecond)
	}
	return fmt.Sprintf("%.0f", perSecond)
}

func millisText(ms float64) string {
	switch {
	case ms == 0:
		return "-"
	case ms < 10:
		return fmt.Sprintf("%.2fms", ms)
	case ms < 1000:
		return fmt.Sprintf("%.0fms", ms)
	}
	return fmt.Sprintf("%.1fs", ms/1000)
}

// estimateText marks a percentile, which is only known to lie in a bucket of a histogram.
func estimateText(ms float64) string {
	if ms == 0 {
		return "-"
	}
	return "~" + millisText(ms)
}

func ageText(ms int64) string {
	switch s := max(ms, 0) / 1000; {
	case s < 120:
		return fmt.Sprintf("%ds", s)
	case s < 2*3600:
		return fmt.Sprintf("%dm", s/60)
	case s < 48*3600:
		return fmt.Sprintf("%dh", s/3600)
	default:
		return fmt.Sprintf("%dd", s/86400)
	}
}

// shortSize shows bytes as top does, in powers of 1024.
func shortSize(bytes int64) string {
	const units = "KMGT"
	size, unit := float64(bytes)/1024, 0
	for ; size >= 999.5 && unit < len(units)-1; unit++ {
		size /= 1024
	}
	return rateText(size) + units[unit:unit+1]
}
