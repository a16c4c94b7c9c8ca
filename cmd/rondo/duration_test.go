package main

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/conf"
)

// Each setting has its own range. So a form must have the same outcome as the same duration in seconds, which may be a refusal.
func TestAllFlagsTakeTheSameDurations(t *testing.T) {
	const day = 24 * time.Hour
	forms := map[string]time.Duration{
		"500ms": 500 * time.Millisecond, "1.5s": 1500 * time.Millisecond, "1m30s": 90 * time.Second, "0.0025d": 216 * time.Second,
		"12h": 12 * time.Hour, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "2w": 14 * day, "30d": 30 * day,
	}
	checked := map[string]bool{}
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			set, isSetting := durationSetter(f)
			if set == nil {
				return
			}
			checked[f.Name] = true
			for text, d := range forms {
				got, err := set(text)
				want, wantErr := set(fmt.Sprintf("%.1fs", d.Seconds()))
				if got != want || (err == nil) != (wantErr == nil) || err != nil && !isSetting {
					t.Errorf("%s --%s %s: %q, %v; want %q, %v", cmd.CommandPath(), f.Name, text, got, err, want, wantErr)
				}
			}
		})
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
	}
	walk(newRoot(cli.Process{Out: io.Discard, Err: io.Discard}))
	for _, name := range []string{"timeout", "interval", "until-idle", "older-than", "at", "backup.keep", "backup.schedule"} {
		if !checked[name] {
			t.Errorf("--%s was not checked", name)
		}
	}
}

// durationSetter returns a function that sets a flag and returns its value, or nil if the flag takes no duration.
func durationSetter(f *pflag.Flag) (set func(text string) (string, error), isSetting bool) {
	if s, ok := conf.Lookup(f.Name); ok && s.Kind == conf.KindDuration && f.Value.Set("no") == nil {
		return func(text string) (string, error) {
			var c conf.Config
			err := s.Set(&c, text)
			return s.Get(c), err
		}, true
	}
	if f.Value.Set("1h30m") != nil || f.Value.Set("no duration") == nil {
		return nil, false
	}
	return func(text string) (string, error) {
		err := f.Value.Set(text)
		return f.Value.String(), err
	}, false
}
