package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/backup/moment"
	"github.com/rondokv/rondo/backup/repository"
)

// BindAt adds the flag --at, which sets *at. The zero time stands for the latest restorable time. REQUIRES: cmd has its RunE.
func BindAt(cmd *cobra.Command, at **time.Time) {
	const usage = "use the data as it was just before this `time`, such as \"2027-01-02 14:07 UTC\", \"10 minutes ago\", a feed entry's stamp or latest; needs backup.continuous"
	given := ""
	cmd.Flags().Func("at", usage, func(text string) (err error) {
		given, *at = strings.TrimSpace(text), new(time.Time)
		if !slices.Contains([]string{repository.Latest, "now"}, strings.ToLower(given)) {
			**at, err = moment.Parse(text, time.Now())
		}
		if err != nil && !strings.Contains(given, " ") {
			return fmt.Errorf("%w. Put quotes around a time with spaces", err)
		}
		return err
	})
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, arg := range args { // the rest of a time must not become the name of a backup or a file
			if _, err := moment.Parse(given+" "+arg, time.Now()); err == nil && given != "" {
				return fmt.Errorf("%q looks like a part of the time, so add quotes: --at %q", arg, given+" "+arg)
			}
		}
		return run(cmd, args)
	}
}

// ReplayText shows how --at was understood. asked is the value of the flag.
func ReplayText(asked, at time.Time) (text string) {
	if asked.IsZero() {
		text = fmt.Sprintf("The latest restorable time is %s, %v ago. Later writes are left out.\n", moment.Format(at), max(time.Since(at), 0).Round(time.Second))
	}
	return text + "Replaying the writes before " + moment.Format(at) + " (local time: " + at.Local().Format("2006-01-02 15:04:05.000 MST") + ")."
}
