package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

// usageProgressEvery is how often a long measurement prints its progress.
const usageProgressEvery = 10 * time.Second

func newUsage(p cli.Process) *cobra.Command {
	o, exact := &adminFlags{p: p}, false
	cmd := &cobra.Command{
		Use: "usage", Short: "Show keys and bytes by database and prefix, and the largest keys", Args: cobra.NoArgs,
		Long: `Show the keys and bytes of each database and of each prefix in the setting
keyspaces, and the largest keys. Each key counts once, with the size that
MEMORY USAGE returns.

The nodes read the keys now, at a limited pace. A database with over two million
keys is estimated from a sample, unless you give --exact. A result is reused for
a minute.

The exit status is 1 if some partitions could not be read.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return o.usage(cmd.Context(), exact) },
	}
	cmd.Flags().BoolVar(&exact, "exact", false, "read all keys, which can take hours in a large cluster")
	return o.bind(cmd, false, false)
}

func (o *adminFlags) usage(ctx context.Context, exact bool) error {
	u, err := o.measureUsage(ctx, exact)
	if err != nil {
		return err
	}
	body, err := json.MarshalIndent(u, "", "  ")
	if err != nil {
		return err
	}
	err = o.print(append(body, '\n'), usageText(&u))
	if err == nil && u.UnreadPartitions > 0 {
		return fmt.Errorf("the figures lack the keys of %d partitions: their replicas are down, or cannot read them", u.UnreadPartitions)
	}
	return err
}

// measureUsage asks until the measurement is done. Each request lasts as long as the node works on it.
func (o *adminFlags) measureUsage(ctx context.Context, exact bool) (adminapi.KeyUsage, error) {
	for shown := time.Now(); ; {
		u, err := o.client().KeyUsage(ctx, exact)
		if err != nil || u.Done {
			return u, err
		}
		if time.Since(shown) >= usageProgressEvery {
			shown = time.Now()
			_, _ = fmt.Fprintf(o.p.Err, "%.0f%% done, %d keys read\n", 100*u.Progress, u.KeysRead) // the result matters more
		}
	}
}

func usageText(u *adminapi.KeyUsage) string {
	lines := []string{"No keys."}
	if len(u.Databases) > 0 {
		lines = slices.Concat(prefixTable(u.Databases), []string{""}, largestTable(u))
	}
	lines = append(lines, "", fmt.Sprintf("Measured %s ago, in %.1fs, from %d keys.", ageText(int64(1000*u.AgeSeconds)), u.TookSeconds, u.KeysRead))
	if slices.ContainsFunc(u.Databases, func(d adminapi.DatabaseUsage) bool { return d.Estimated }) {
		lines = append(lines, "Figures with ~ are estimates, and larger keys may exist. To read all keys, give --exact.")
	}
	return strings.Join(screen{}.fit(lines), "\n") + "\n"
}

// prefixTable has a line for each database, and for each of its prefixes. The words in parentheses cannot be prefixes, which would be
// quoted for their spaces.
func prefixTable(databases []adminapi.DatabaseUsage) []string {
	rows := [][]string{{"DB", "KEYS", "BYTES", "PREFIX"}}
	for _, d := range databases {
		about := ""
		if d.Estimated {
			about = "~"
		}
		add := func(name string, keys, bytes int64) {
			rows = append(rows, []string{strconv.Itoa(d.DB), about + strconv.FormatInt(keys, 10), about + humanize.IBytes(uint64(bytes)), name})
		}
		add("(all keys)", d.Keys, d.Bytes)
		for _, p := range d.Prefixes {
			switch {
			case len(p.Prefix) > 0:
				add(wordText(p.Prefix), p.Keys, p.Bytes)
			case len(d.Prefixes) > 1:
				add("(other keys)", p.Keys, p.Bytes)
			}
		}
	}
	return columnsOf(rows, 3)
}

func largestTable(u *adminapi.KeyUsage) []string {
	rows := [][]string{{"DB", "BYTES", "TYPE", "LARGEST KEY"}}
	for _, k := range u.Largest[:min(len(u.Largest), topEntries)] {
		name := wordText(k.Key)
		if k.Cut() {
			name += fmt.Sprintf("... (%d bytes)", k.KeyBytes)
		}
		rows = append(rows, []string{strconv.Itoa(k.DB), humanize.IBytes(uint64(k.Bytes)), k.Type, name})
	}
	lines := columnsOf(rows, 2, 3)
	if slices.Contains(u.Denied, adminapi.PartLargest) {
		lines = append(lines, "Keys and databases that your user may not read are left out.")
	}
	return lines
}
