package redisconf

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// SingleAdvice is for users who come from a single Redis, and SinglePage explains it.
const (
	SingleAdvice = "In a cluster, Rondo's default port answers MOVED, as Redis Cluster does. Some libraries detect a cluster there even on a standalone node, and then refuse commands or rename keys. " +
		"Start Rondo with --cluster.commands=false, or connect the applications to the forwarding port."
	SinglePage = "docs/clients.md#replace-a-single-redis"
)

// WriteYAML writes a configuration file of Rondo. Comments at its end account for every directive.
func (t Translation) WriteYAML(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "# Settings of Rondo, written by rondo config import.\n# %s.\n", t.Summary())
	b.WriteString("# While Redis runs on the same machine, give listen another port.\n" +
		"# Rondo opens four more ports on the host of listen: see docs/install.md#ports.\n\n")
	for _, v := range t.Values {
		fmt.Fprintf(&b, "%s: %s", v.Name, scalar(v.Text))
		if v.Implied {
			b.WriteString("  # follows the default of Redis; Rondo's default is narrower")
		}
		b.WriteString("\n")
	}
	if len(t.Users) > 0 {
		b.WriteString("users:\n")
	}
	for _, u := range t.Users {
		fmt.Fprintf(&b, "  - %s\n", u.yaml())
	}
	if t.Single {
		b.WriteString("\n# Suggested in place of a single Redis\n#\n" + Wrap(SingleAdvice+" See "+SinglePage+".", "# ") + "#\n# cluster.commands: false\n")
	}
	t.writeCache(&b)
	t.writeNotes(&b, "Without a counterpart", Manual, Unknown)
	t.writeNotes(&b, "Translated", Translated)
	t.writeNotes(&b, "Not needed", NotNeeded)
	_, err := io.WriteString(w, b.String())
	return err
}

func (t Translation) writeCache(b *strings.Builder) {
	if t.Cache == nil {
		return
	}
	b.WriteString("\n# Suggested for a cache\n#\n")
	b.WriteString(Wrap("Rondo keeps a cache on disk, so the memory that Redis had can serve more keys. A node needs at least 128mb. "+
		"Delete the maxmemory line, and uncomment the lines below. Then set as-cache to a size that fits your disk: see docs/cache.md#start-a-cache.", "# "))
	b.WriteString("#\n")
	for _, v := range t.Cache {
		fmt.Fprintf(b, "# %s: %s\n", v.Name, scalar(v.Text))
	}
}

// Summary counts the directives by outcome.
func (t Translation) Summary() string {
	return fmt.Sprintf("Directives: %d translated, %d not needed, %d without a counterpart", t.Count(Translated), t.Count(NotNeeded), t.Count(Manual, Unknown))
}

// writeNotes writes each explanation once, below all the directives that it applies to.
func (t Translation) writeNotes(b *strings.Builder, title string, outcomes ...Outcome) {
	var texts []string
	byText := map[string][]Note{}
	for _, n := range t.Notes {
		if !slices.Contains(outcomes, n.Outcome) {
			continue
		}
		if byText[n.Text] == nil {
			texts = append(texts, n.Text)
		}
		byText[n.Text] = append(byText[n.Text], n)
	}
	if len(texts) > 0 {
		fmt.Fprintf(b, "\n# %s\n#\n", title)
	}
	for _, text := range texts {
		for _, n := range byText[text] {
			fmt.Fprintf(b, "# %s: %s\n", Printable(n.Place), n.Directive)
		}
		b.WriteString(Wrap(Printable(text), "#     "))
	}
}

// Wrap breaks sentences into lines of about 110 characters. Each line starts with indent, and ends with a newline.
func Wrap(text, indent string) string {
	var b strings.Builder
	line := indent
	for _, word := range strings.Fields(text) {
		if line != indent && len(line)+len(word) > 110 {
			b.WriteString(strings.TrimSuffix(line, " ") + "\n")
			line = indent
		}
		line += word + " "
	}
	return b.String() + strings.TrimSuffix(line, " ") + "\n"
}

var plainScalar = regexp.MustCompile(`^[\w/]([\w./:-]*\w)?$`)

// scalar quotes valid UTF-8 for YAML, whose escapes include Go's. Package conf reads numbers and truth values as text.
func scalar(text string) string {
	if plainScalar.MatchString(text) && !strings.EqualFold(text, "null") {
		return text
	}
	return strconv.Quote(text)
}

// Printable quotes text that could end a comment, or upset a terminal.
func Printable(text string) string {
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}
