package help

import (
	"cmp"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"
)

// Widths of a page, in columns.
const (
	minWidth  = 40
	pipeWidth = 80
	maxWidth  = 100
)

// Annotations of flags.
const (
	titleKey = "help-title"
	noteKey  = "help-note"
)

// GroupCommands lists the named subcommands under a title. Commands without a group come last.
func GroupCommands(parent *cobra.Command, title string, names ...string) {
	parent.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, sub := range parent.Commands() {
		if slices.Contains(names, sub.Name()) {
			sub.GroupID = title
		}
	}
}

// GroupFlag lists a flag under a title. Flags without a group come first.
func GroupFlag(f *pflag.Flag, title string) { annotate(f, titleKey, title) }

// OmitFlag shows a note in place of a flag. Equal notes are shown once.
func OmitFlag(f *pflag.Flag, note string) { annotate(f, noteKey, note) }

func annotate(f *pflag.Flag, key, value string) {
	if f.Annotations == nil {
		f.Annotations = map[string][]string{}
	}
	f.Annotations[key] = []string{value}
}

func annotation(f *pflag.Flag, key string) string { return strings.Join(f.Annotations[key], "") }

// Print writes the help of cmd to its output. It is a help function for cobra.
func Print(cmd *cobra.Command, _ []string) {
	out, width := cmd.OutOrStdout(), pipeWidth
	if f, ok := out.(*os.File); ok {
		if columns, _, err := term.GetSize(int(f.Fd())); err == nil && columns > 0 {
			width = min(max(columns, minWidth), maxWidth)
		}
	}
	_, _ = io.WriteString(out, Page(cmd, width)) // the reader has gone, as head does
}

// Page returns the help of cmd. Only text that cannot be broken, such as a URL, is longer than width.
func Page(cmd *cobra.Command, width int) string {
	p := &page{width: width}
	p.text(cmp.Or(cmd.Long, cmd.Short))
	p.title("Usage")
	if !cmd.HasAvailableSubCommands() || hasOwnFlags(cmd) {
		p.fill("  ", 4, cmd.UseLine())
	}
	if cmd.HasAvailableSubCommands() {
		p.fill("  ", 4, cmd.CommandPath()+" <command>")
	}
	if cmd.Example != "" {
		p.title("Examples")
		for line := range strings.SplitSeq(cmd.Example, "\n") {
			p.command(line)
		}
	}
	p.tables(commandRows(cmd))
	rows, notes := flagRows(cmd)
	p.tables(rows)
	if cmd.HasAvailableSubCommands() {
		notes = append(notes, `Run "`+cmd.CommandPath()+` <command> --help" for the details of a command.`)
	}
	for _, note := range notes {
		p.line("")
		p.text(note)
	}
	return p.out.String()
}

func hasOwnFlags(cmd *cobra.Command) (found bool) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) { found = found || f.Annotations[cobra.FlagSetByCobraAnnotation] == nil })
	return found
}

func commandRows(cmd *cobra.Command) (rows []row) {
	rest := &cobra.Group{Title: "Commands"}
	if len(cmd.Groups()) > 0 {
		rest.Title = "Other commands"
	}
	for _, group := range append(slices.Clone(cmd.Groups()), rest) {
		for _, sub := range subcommands(cmd) {
			if sub.GroupID == group.ID {
				rows = append(rows, row{group.Title, sub.Name(), sub.Short})
			}
		}
	}
	return rows
}

func subcommands(cmd *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(cmd.Commands()), func(sub *cobra.Command) bool { return !sub.IsAvailableCommand() })
}

func flagRows(cmd *cobra.Command) (rows []row, notes []string) {
	titles := []string{"Flags"}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		switch note := annotation(f, noteKey); {
		case f.Hidden:
		case note != "":
			notes = append(notes, note)
		default:
			title := cmp.Or(annotation(f, titleKey), titles[0])
			titles, rows = append(titles, title), append(rows, row{title, flagName(f), FlagText(f)})
		}
	})
	slices.SortStableFunc(rows, func(a, b row) int { return slices.Index(titles, a.title) - slices.Index(titles, b.title) })
	slices.Sort(notes)
	return rows, slices.Compact(notes)
}

func flagName(f *pflag.Flag) string {
	name := "--" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	switch value, _ := pflag.UnquoteUsage(f); {
	case value == "":
		return name
	case f.NoOptDefVal != "":
		return name + "[=" + value + "]"
	default:
		return name + " " + strings.TrimSuffix(value, "Array")
	}
}

// FlagText describes a flag and its default.
func FlagText(f *pflag.Flag) string {
	_, text := pflag.UnquoteUsage(f)
	if slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
		return text
	}
	return text + " (default " + f.DefValue + ")"
}
