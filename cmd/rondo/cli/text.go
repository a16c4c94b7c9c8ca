package cli

import (
	"cmp"
	"io"
	"strings"
	"text/tabwriter"
)

// Aligned aligns the columns of a table whose cells are separated by tabs.
func Aligned(table string) string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	_, _ = io.WriteString(t, table) // into a strings.Builder, which cannot fail
	_ = t.Flush()
	return b.String()
}

// OrDash returns a dash for an empty cell of a table.
func OrDash(text string) string { return cmp.Or(text, "-") }

// RestoreWarnings returns one line for each warning of a restore.
func RestoreWarnings(warnings []string) (text string) {
	for _, w := range warnings {
		text += "Warning: " + w + ".\n"
	}
	return text
}
