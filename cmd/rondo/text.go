package main

import (
	"cmp"
	"io"
	"strings"
	"text/tabwriter"
)

// aligned aligns the columns of a table whose cells are separated by tabs.
func aligned(table string) string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	_, _ = io.WriteString(t, table) // into a strings.Builder, which cannot fail
	_ = t.Flush()
	return b.String()
}

// orDash returns a dash for an empty cell of a table.
func orDash(text string) string { return cmp.Or(text, "-") }

// restoreWarnings returns one line for each warning of a restore.
func restoreWarnings(warnings []string) (text string) {
	for _, w := range warnings {
		text += "Warning: " + w + ".\n"
	}
	return text
}
