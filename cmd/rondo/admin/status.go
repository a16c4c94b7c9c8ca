package admin

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

// Exit statuses of rondo admin ring status --check. 0 means healthy.
const (
	exitDegraded = 1
	exitNoQuorum = 2
	exitUnknown  = 3
)

// NewStatus makes rondo status, the short name of rondo admin ring status.
func NewStatus(p cli.Process) *cobra.Command {
	cmd := newRingStatus(p)
	cmd.Short, cmd.SuggestFor = "Show the health of a cluster, and the next step", []string{"health", "info", "ping"}
	cmd.Example = `  rondo status                        # this machine's node
  rondo status --addr 127.0.0.1:7001  # the cluster of rondo dev
  rondo status --check`
	return cmd
}

// newRingStatus makes the command that shows the ring, or follows it with --watch.
func newRingStatus(p cli.Process) *cobra.Command {
	o, check, wide := &adminFlags{p: p}, false, false
	cmd := &cobra.Command{
		Use: "status", Short: "Show the health of the ring, each node's share and the progress of changes", Args: cobra.NoArgs,
		Long: `Show the health of the ring as the node at --addr sees it: HEALTHY, DEGRADED or
NO QUORUM, with the reasons and the next step. A table of the members follows.
Above 20 nodes, it shows the racks and the nodes that need attention, and
--wide lists all nodes.

With --check the exit status is 0 for HEALTHY, 1 for DEGRADED, 2 for NO QUORUM,
and 3 if the node gives no answer. The ring is also DEGRADED while a member could
not start again with its present configuration file and certificates.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.watch {
				if err := o.watchRing(cmd.Context(), &ringSource{node: o.client()}, ringGoal{}); err != nil || !check {
					return err
				}
			}
			status, body, err := o.ring(cmd.Context())
			if err != nil {
				return err
			}
			if err := o.print(body, o.healthText(status.Health)+"\n"+ringText(status, wide)); err != nil || !check {
				return err
			}
			return verdictStatus(status.Health.Verdict)
		},
	}
	o.bindShow(cmd, &wide)
	cmd.Flags().BoolVar(&o.watch, "watch", false, "follow a change of the ring until it is done")
	cmd.Flags().BoolVar(&check, "check", false, "exit with 0 if HEALTHY, 1 if DEGRADED, 2 if NO QUORUM, and 3 without an answer")
	for _, step := range []*func(*cobra.Command, []string) error{&cmd.PreRunE, &cmd.RunE} {
		if run := *step; run != nil {
			*step = func(cmd *cobra.Command, args []string) error {
				err := run(cmd, args)
				if err != nil && check {
					return &cli.Failure{Status: exitUnknown, Err: err}
				}
				return err
			}
		}
	}
	return cmd
}

func verdictStatus(v adminapi.Verdict) error {
	switch v {
	case adminapi.Healthy:
		return nil
	case adminapi.NoQuorum:
		return cli.ExitStatus(exitNoQuorum)
	}
	return cli.ExitStatus(exitDegraded)
}

// ring asks the node for the ring.
func (o *adminFlags) ring(ctx context.Context) (*adminapi.Ring, []byte, error) {
	p, body, err := decode[adminapi.Ring](o.client().Get(ctx, "/admin/ring"))
	if err == nil && p.State == "" {
		return nil, nil, fmt.Errorf("--addr %s is no Rondo node: its answer describes no ring", o.addr)
	}
	return p, body, err
}

// healthText shows the verdict with its reasons, and a next step that works from this terminal.
func (o *adminFlags) healthText(h adminapi.Health) string {
	text := string(h.Verdict) + "\n"
	for _, reason := range h.Reasons {
		text += "  " + reason + "\n"
	}
	if h.Next != "" {
		text += "  Next: " + withFlags(h.Next, o.node.Flags) + "\n"
	}
	return text
}

// withFlags adds the user's flags to the command at the end of a next step. A command that names a node keeps that node.
func withFlags(next, flags string) string {
	if strings.Contains(next, " --addr ") {
		flags = regexp.MustCompile(` --addr \S+`).ReplaceAllString(flags, "")
	}
	if !strings.Contains(next, "rondo admin ") {
		return next
	}
	return next + flags
}

func ringText(p *adminapi.Ring, wide bool) string {
	if len(p.Members) == 0 {
		text := fmt.Sprintf("not a cluster: this node is %s\n", p.State)
		if p.Local != nil && p.State == adminapi.StateStandalone {
			local := []adminapi.Member{*p.Local}
			text += outboxText(local) + membersTable(local, false)
		}
		return text
	}
	text := fmt.Sprintf("cluster %s (%s), epoch %d, ring %s\n%s, %d alive · %s of each key (%d configured)\n"+
		"%d partitions of %d slots: %d with all copies, %d with a majority of them, %d with fewer, %d with none\n",
		p.Name, p.Cluster, p.Epoch, p.Hash, english.Plural(len(p.Members), "node", "nodes"), countAlive(p.Members), english.Plural(p.Replicas, "copy", "copies"), p.Configured,
		p.Partitions, p.Slots, p.Whole, p.Quorum-p.Whole, p.Minority, p.Dead)
	if p.Copies != nil {
		text += copiesText(p.Copies) + "\n"
	}
	if wide || len(p.Members) > ring.MinPeers+1 { // no limit affects a smaller cluster
		text += peersText(p.Peers)
	}
	if p.Fallbacks == "nearest" {
		text += "only the nearest fallbacks keep hints\n"
	}
	if len(p.Members) == 1 {
		text += "this node is standalone, and holds the only copy of each key\n"
	} else {
		for _, r := range p.Relaxed {
			text += placementText(r)
		}
	}
	text += outboxText(p.Members) + plannedText(*p)
	if len(p.Members) > adminapi.ManyNodes && !wide {
		return text + summaryText(p)
	}
	return text + membersTable(p.Members, wide)
}

// outboxText has a line for each reader of the outbox, with the worst figures among the members.
func outboxText(members []adminapi.Member) (text string) {
	for _, reader := range adminapi.Readers(members) {
		var lag time.Duration
		var largest adminapi.Outbox
		for i := range members {
			o := members[i].Outbox(reader)
			if lag = max(lag, o.Lag()); o.Reader != "" && o.Bytes >= largest.Bytes {
				largest = o
			}
		}
		text += fmt.Sprintf("%s: lag %v, largest outbox %s of %s (%s)\n",
			adminapi.ReaderName(reader), lag, sizeText(largest.Bytes), sizeText(largest.MaxBytes), english.Plural(int(largest.Records), "record", "records"))
		if age := adminapi.RestorableAge(members); reader == adminapi.ArchiveReader && age > 0 {
			text += fmt.Sprintf("newest restorable time: %v ago\n", age.Round(time.Second))
		}
	}
	return text
}

func membersTable(members []adminapi.Member, wide bool) string {
	table := "NODE\tNAME\tCLIENTS\tSTATE\tVERSION\tKEYS\tDISK\tSHARE\tMOVES"
	if wide {
		table += "\tRACK\tDC\tWEIGHT\tVNODES\tFIRST\tPRIMARY SLOTS"
	}
	for _, m := range slices.SortedStableFunc(slices.Values(members), func(a, b adminapi.Member) int { return compareNames(a.Name, b.Name) }) {
		keys, disk := usageTexts(m.Usage)
		table += fmt.Sprintf("\n%s\t%s\t%s\t%s\t%s\t%s\t%s\t%.1f%%\t%s",
			m.ID, cli.OrDash(m.Name), m.Client, memberState(&m), versionText(m.Version, wide), keys, disk, 100*m.Share, movesText(&m))
		if wide {
			table += fmt.Sprintf("\t%s\t%s\t%d\t%d\t%d\t%d", cli.OrDash(m.Rack), cli.OrDash(m.DC), m.Weight, m.Vnodes, m.Firsts, m.Primary)
		}
	}
	return cli.Aligned(table + "\n")
}

func usageTexts(u *adminapi.Usage) (keys, disk string) {
	if u == nil {
		return "-", "-"
	}
	if u.KeysEstimated {
		keys = "~"
	}
	return keys + strconv.FormatInt(u.Keys, 10), sizeText(u.Bytes)
}

func memberState(m *adminapi.Member) string {
	switch {
	case m.Sickness != "":
		return "SICK(" + m.Sickness + ")"
	case m.Mismatch != "":
		return "REFUSED(" + string(m.Mismatch) + ")"
	case m.Doubt != "":
		return "SUSPECT"
	case !m.Alive:
		return "DOWN"
	case m.Silent:
		return "SILENT"
	case m.Starting:
		return "STARTING"
	}
	return "up"
}

// compareNames sorts node2 before node10.
func compareNames(a, b string) int {
	const digits = "0123456789"
	return cmp.Or(cmp.Compare(strings.TrimRight(a, digits), strings.TrimRight(b, digits)), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

// versionText shows a version. The short form leaves out the time that the version of an untagged commit has.
func versionText(version string, wide bool) string {
	if !wide {
		version = regexp.MustCompile(`\d{14}[-.]([0-9a-f]{7})[0-9a-f]*`).ReplaceAllString(version, "$1")
	}
	return cli.OrDash(version)
}

func sizeText(bytes int64) string { return humanize.IBytes(uint64(max(bytes, 0))) }

// plannedText shows the changes under way, and the nodes that wait.
func plannedText(p adminapi.Ring) string {
	var b strings.Builder
	if p.Stage != "stable" {
		fmt.Fprintf(&b, "a plan by %s is %s: %s\n", cli.OrDash(p.PlanBy), p.Stage, totalMoves(p).line(p, movesTotal{}, time.Second))
	} else if p.Wait != "" {
		fmt.Fprintf(&b, "%s\n", waitText(p))
	} else if !p.Cleared {
		fmt.Fprintf(&b, "%s\n", clearingText(p))
	}
	if len(p.Waiting) > 0 {
		fmt.Fprintf(&b, "%s\n", waitingText(p))
	}
	return b.String()
}

// waitText says what the next epoch waits for, with the names of the nodes.
func waitText(p adminapi.Ring) string {
	return regexp.MustCompile(`[0-9a-f]{16}(, [0-9a-f]{16})*`).ReplaceAllStringFunc(p.Wait, func(ids string) string {
		var names []string
		for id := range strings.SplitSeq(ids, ", ") {
			names = append(names, p.Label(id))
		}
		return listText(&p, names)
	})
}

// movesText shows a member's progress in copying and clearing.
func movesText(m *adminapi.Member) string {
	text := "-"
	if all := m.PartitionsDone + m.PartitionsLeft; all > 0 {
		text = fmt.Sprintf("%d/%d, %s", m.PartitionsDone, all, humanize.IBytes(m.BytesDone))
	}
	if m.Leaving || m.Departing {
		text += ", leaving"
	}
	return text
}

// The status of a large cluster has at most so many rows in each table, and so many nodes in a sentence.
const mostRows, mostNamed = 10, 3

// summaryText replaces the table of all members in a large cluster. It shows the racks, and the members that need attention.
func summaryText(p *adminapi.Ring) string {
	racks := p.Racks()
	var noted []adminapi.Member
	for _, r := range racks {
		if !r.Down() { // the row of such a rack says enough
			noted = append(noted, r.Members...)
		}
	}
	noted = slices.DeleteFunc(noted, func(m adminapi.Member) bool { return urgencyOf(p, &m) == routine })
	slices.SortFunc(noted, func(a, b adminapi.Member) int {
		return cmp.Or(cmp.Compare(urgencyOf(p, &b), urgencyOf(p, &a)), cmp.Compare(b.PartitionsLeft, a.PartitionsLeft), compareNames(a.Name, b.Name))
	})
	text, all := racksTable(racks), fmt.Sprintf("--wide lists all %d nodes\n", len(p.Members))
	if len(noted) == 0 {
		return text + all
	}
	if len(noted) > mostRows {
		noted, all = noted[:mostRows], fmt.Sprintf("and %d more with a fault or a move; %s", len(noted)-mostRows, all)
	}
	return text + "\n" + membersTable(noted, false) + all
}

// urgency says how much a member needs the operator's attention.
type urgency int

const (
	routine urgency = iota
	moving
	leaving
	faulty
	absent
)

func urgencyOf(p *adminapi.Ring, m *adminapi.Member) urgency {
	switch {
	case !m.Alive:
		return absent
	case memberState(m) != "up", m.Unwritable != "", m.Damaged, m.ClosedPartitions > 0, m.TimeUnconfirmed, m.StartFault != "":
		return faulty
	case m.Leaving, m.Departing:
		return leaving
	case m.MovesEpoch == p.Epoch && m.PartitionsLeft > 0:
		return moving
	}
	return routine
}

// racksTable has a row for each rack. Of too many racks, it keeps those with the most nodes down, and adds up the rest.
func racksTable(racks []adminapi.Rack) string {
	racks = slices.Clone(racks)
	slices.SortStableFunc(racks, func(a, b adminapi.Rack) int { return compareNames(a.Name, b.Name) })
	if len(racks) > mostRows {
		down := func(r adminapi.Rack) int { return len(r.Members) - countAlive(r.Members) }
		slices.SortStableFunc(racks, func(a, b adminapi.Rack) int { return cmp.Compare(down(b), down(a)) })
		rest := adminapi.Rack{Name: fmt.Sprintf("(%d more)", len(racks)-mostRows+1)}
		for _, r := range racks[mostRows-1:] {
			rest.Members = append(rest.Members, r.Members...)
		}
		racks = append(racks[:mostRows-1], rest)
	}
	table := "RACK\tNODES\tALIVE\tVERSION\tKEYS\tDISK\tSHARE\tMOVES\n"
	for _, r := range racks {
		table += rackRow(r)
	}
	return cli.Aligned(table)
}

func countAlive(members []adminapi.Member) (alive int) {
	for i := range members {
		alive += b2i(members[i].Alive)
	}
	return alive
}

// rackRow adds up the figures of a rack's members.
func rackRow(r adminapi.Rack) string {
	var sum adminapi.Member
	var versions []string
	for _, m := range r.Members {
		sum.Share += m.Share
		sum.PartitionsDone += m.PartitionsDone
		sum.PartitionsLeft += m.PartitionsLeft
		sum.BytesDone += m.BytesDone
		if m.Usage != nil {
			before := cmp.Or(sum.Usage, new(adminapi.Usage))
			sum.Usage = &adminapi.Usage{
				Keys: before.Keys + m.Usage.Keys, Bytes: before.Bytes + m.Usage.Bytes, KeysEstimated: before.KeysEstimated || m.Usage.KeysEstimated,
			}
		}
		if m.Version != "" {
			versions = append(versions, versionText(m.Version, false))
		}
	}
	slices.Sort(versions)
	keys, disk := usageTexts(sum.Usage)
	return fmt.Sprintf("%s\t%d\t%d\t%s\t%s\t%s\t%.1f%%\t%s\n", cli.OrDash(r.Name), len(r.Members), countAlive(r.Members),
		cli.OrDash(strings.Join(slices.Compact(versions), ", ")), keys, disk, 100*sum.Share, movesText(&sum))
}

// listText joins phrases about nodes. In a large cluster, it only counts most of them.
func listText(p *adminapi.Ring, phrases []string) string {
	if p.Large() && len(phrases) > mostNamed+1 {
		return fmt.Sprintf("%s and %d more", strings.Join(phrases[:mostNamed], ", "), len(phrases)-mostNamed)
	}
	return strings.Join(phrases, ", ")
}
