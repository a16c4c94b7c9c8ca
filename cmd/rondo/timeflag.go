package main

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/internal/backup/moment"
	"github.com/rondokv/rondo/internal/backup/repository"
)

// bindAt adds the flag --at, which sets *at. The zero time stands for the latest restorable time.
func bindAt(cmd *cobra.Command, at **time.Time) {
	const usage = "use the data as it was just before this `time`, such as \"2027-01-02 14:07 UTC\", \"10 minutes ago\" or latest; needs backup.continuous"
	cmd.Flags().Func("at", usage, func(text string) (err error) {
		if *at = new(time.Time); !strings.EqualFold(strings.TrimSpace(text), repository.Latest) {
			**at, err = moment.Parse(text, time.Now())
		}
		return err
	})
}

// replayText shows how --at was understood.
func replayText(at time.Time) string {
	return "Replaying the writes before " + moment.Format(at) + " (local time: " + at.Local().Format("2006-01-02 15:04:05.000 MST") + ")."
}
