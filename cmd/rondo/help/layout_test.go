package help

import (
	"testing"

	"github.com/spf13/cobra"
)

func TestPage(t *testing.T) {
	cmd := &cobra.Command{
		Use:     "copy FILE",
		Long:    "Copy a file\nof at least one and at most 16,378 bytes.\n\nModes:\n  fast  skips the checks that take the most time\n  slow  skips nothing",
		Example: "  rondo copy a-long-name.rdb --match 'a b c' --mode fast  # two flags\n  rondo copy  x",
	}
	f := cmd.Flags()
	f.String("mode", "slow", "how carefully the file is copied")
	f.Bool("a-rather-long-name", false, "has its own line")
	f.Bool("other", false, "")
	f.Bool("rare", false, "")
	GroupFlag(f.Lookup("a-rather-long-name"), "Names")
	OmitFlag(f.Lookup("other"), "There are more flags.")
	OmitFlag(f.Lookup("rare"), "There are more flags.")
	const want = `Copy a file of at least one and at most
16,378 bytes.

Modes:
  fast  skips the checks that take the most
        time
  slow  skips nothing

Usage:
  copy FILE [flags]

Examples:
  # two flags
  rondo copy a-long-name.rdb --match \
    'a b c' --mode fast
  rondo copy  x

Flags:
  --mode string
        how carefully the file is copied
        (default slow)

Names:
  --a-rather-long-name
        has its own line

There are more flags.
`
	if got := Page(cmd, 44); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
