package conf

import (
	"errors"
	"time"

	"github.com/spf13/pflag"
	"github.com/xhit/go-str2duration/v2"
)

var errNotDuration = errors.New("expected a duration such as 500ms, 1.5s, 1d12h or 2w")

// ParseDuration reads the durations of all settings and flags: those of time.ParseDuration, and the units d (24h) and w (7d).
func ParseDuration(text string) (time.Duration, error) {
	d, err := str2duration.ParseDuration(text)
	if err != nil {
		return 0, errNotDuration
	}
	return d, nil
}

// DurationVar is flags.DurationVar with the forms of ParseDuration.
func DurationVar(flags *pflag.FlagSet, d *time.Duration, name string, value time.Duration, usage string) {
	*d = value
	flags.Var((*durationFlag)(d), name, usage)
}

type durationFlag time.Duration

func (f *durationFlag) Type() string   { return "duration" }
func (f *durationFlag) String() string { return time.Duration(*f).String() }

func (f *durationFlag) Set(text string) error {
	d, err := ParseDuration(text)
	*f = durationFlag(d)
	return err
}
