package conf

import (
	_ "embed"
	"fmt"
	"strings"
)

//go:embed markdown.txt
var markdownHead string

// Markdown returns docs/configuration.md: how settings are given, and a table of them for each group.
func Markdown() string {
	var b strings.Builder
	b.WriteString(markdownHead)
	group := ""
	for _, s := range Settings() {
		if s.Group != group {
			group = s.Group
			fmt.Fprintf(&b, "\n## %s\n\n| setting | default | scope | live | description | values |\n|---|---|---|---|---|---|\n", group)
		}
		b.WriteString(s.markdownRow())
	}
	return b.String()
}

func (s Setting) markdownRow() string {
	escape := strings.NewReplacer("|", `\|`, "<", "&lt;")
	name := "`" + s.Name + "`"
	if s.Redis != "" && s.Redis != s.Name {
		name += " (`" + s.Redis + "`)"
	}
	live := ""
	if s.Runtime {
		live = "live"
	}
	scope := "node"
	if s.Ring {
		scope = "ring"
	}
	values := s.Expects
	if s.Unit != "" {
		values += "; a bare number counts " + s.Unit
	}
	cells := []string{name, orDash(s.Default()), scope, live, s.Doc, values}
	for i, cell := range cells {
		cells[i] = escape.Replace(cell)
	}
	return "| " + strings.Join(cells, " | ") + " |\n"
}

func orDash(text string) string {
	if text == "" {
		return "not set"
	}
	return "`" + text + "`"
}
