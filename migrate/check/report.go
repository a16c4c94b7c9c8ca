package check

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/rondokv/rondo/migrate/redisconf"
)

// Report is the result of a check. Each list has its most serious finding first.
type Report struct {
	Source  string `json:"source"`
	Keys    int64  `json:"keys"`
	Sampled int    `json:"sampled_keys"`
	Calls   int64  `json:"calls"`
	// UptimeSeconds is that of the youngest master. The statistics cover at most this time.
	UptimeSeconds int64 `json:"uptime_seconds"`

	WillNotWork      []Finding `json:"will_not_work"`
	Differs          []Finding `json:"differs"`            // on a standalone node and in a cluster
	DiffersInCluster []Finding `json:"differs_in_cluster"` // only in a cluster
	Settings         []Finding `json:"settings"`
	Import           Import    `json:"import"`
	NotChecked       []Finding `json:"not_checked"`
}

// Finding is one thing that the operator should know.
type Finding struct {
	Subject  string `json:"subject"`
	Text     string `json:"text"`
	Commands []Use  `json:"commands,omitempty"` // the most frequent first
	Page     string `json:"page,omitempty"`     // of the manual, such as docs/scripts.md#limits
}

// Use counts the calls of a command on all masters.
type Use struct {
	Name  string `json:"name"` // such as "CLIENT KILL"
	Calls int64  `json:"calls"`
}

func (f Finding) calls() (n int64) {
	for _, u := range f.Commands {
		n += u.Calls
	}
	return n
}

// Method is the way in which rondo import can copy the source.
type Method string

// The methods, from the best to the worst.
const (
	Replica Method = "replica" // it follows the source as a replica
	Unknown Method = "unknown" // nothing speaks against Replica, but the source does not show its rights
	Scan    Method = "scan"    // it must use SCAN and DUMP
	File    Method = "file"    // only an RDB or AOF file is left
)

// Import says whether rondo import can follow the source.
type Import struct {
	Method   Method    `json:"method"`
	Findings []Finding `json:"findings"`
}

func (m Method) sentence() string {
	switch m {
	case Replica:
		return "rondo import can follow the source as a replica."
	case Unknown:
		return "rondo import can probably follow the source as a replica. If the source refuses, it uses SCAN."
	case Scan:
		return "rondo import must use SCAN and DUMP. It can miss writes made during the copy, so stop the writers first."
	}
	return "rondo import can neither follow nor scan the source. Import an RDB or AOF file instead."
}

// add appends a finding, unless the list has it from another master.
func add(list *[]Finding, f Finding) {
	if !slices.ContainsFunc(*list, func(g Finding) bool { return g.Subject == f.Subject && g.Text == f.Text }) {
		*list = append(*list, f)
	}
}

// Write prints the report for people.
func (r Report) Write(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s, %s\n", redisconf.Printable(r.Source), count(r.Keys, "key"), count(r.Calls, "call"))
	b.WriteString(redisconf.Wrap(fmt.Sprintf("The statistics cover only the time since the server's start (%s) or the last CONFIG RESETSTAT. "+
		"Commands that are rarer than that are missing.", ago(r.UptimeSeconds)), ""))
	writeSection(&b, "Will not work", "Nothing was found.", r.WillNotWork)
	writeSection(&b, "Behaves differently, on a standalone node and in a cluster", "Nothing was found.", r.Differs)
	writeSection(&b, "Behaves differently in a cluster", "Nothing was found.", r.DiffersInCluster)
	writeSection(&b, "Settings (rondo config import translates the whole redis.conf)", "Nothing was found.", r.Settings)
	b.WriteString("\nImport\n" + redisconf.Wrap(r.Import.Method.sentence(), "  "))
	writeFindings(&b, r.Import.Findings)
	writeSection(&b, "Not checked", "", r.NotChecked)
	_, err := io.WriteString(w, b.String())
	return err
}

func writeSection(b *strings.Builder, title, none string, findings []Finding) {
	fmt.Fprintf(b, "\n%s\n", title)
	if len(findings) == 0 {
		fmt.Fprintf(b, "  %s\n", none)
	}
	writeFindings(b, findings)
}

// shownCommands limits the commands of one finding in the text. JSON has all.
const shownCommands = 6

func writeFindings(b *strings.Builder, findings []Finding) {
	for _, f := range findings {
		head := f.Subject
		var uses []string
		for _, u := range f.Commands[:min(len(f.Commands), shownCommands)] {
			uses = append(uses, u.Name+" "+humanize.Comma(u.Calls))
		}
		if rest := len(f.Commands) - len(uses); rest > 0 {
			uses = append(uses, fmt.Sprintf("%d more", rest))
		}
		if len(f.Commands) > 0 {
			head += ": " + count(f.calls(), "call")
		}
		if len(f.Commands) > 1 || len(f.Commands) == 1 && f.Commands[0].Name != f.Subject {
			head += " (" + strings.Join(uses, ", ") + ")"
		}
		text := f.Text
		if f.Page != "" {
			text += " See " + f.Page
		}
		fmt.Fprintf(b, "  %s\n%s", redisconf.Printable(head), redisconf.Wrap(redisconf.Printable(text), "      "))
	}
}

// uses returns the calls of the named commands. Before Redis 7.0 the statistics have no subcommands.
func uses(calls map[string]int64, names ...string) []Use {
	var all []Use
	for name, n := range calls {
		container, _, _ := strings.Cut(name, "|")
		if n > 0 && (slices.Contains(names, name) || slices.Contains(names, container)) {
			all = append(all, Use{Name: displayName(name), Calls: n})
		}
	}
	slices.SortFunc(all, func(a, b Use) int { return cmp.Or(cmp.Compare(b.Calls, a.Calls), cmp.Compare(a.Name, b.Name)) })
	return all
}

func displayName(command string) string {
	return strings.ToUpper(strings.ReplaceAll(command, "|", " "))
}

func count(n int64, noun string) string { return english.Plural(int(n), noun, "") }

func ago(seconds int64) string {
	return humanize.RelTime(time.Unix(0, 0), time.Unix(max(seconds, 1), 0), "ago", "")
}
