package conf

import (
	"errors"
	"strings"
	"testing"
)

func TestRetiredSettingGetsAdvice(t *testing.T) {
	for _, c := range []struct {
		flag, file, env string
		source          string
		starts          bool
	}{
		{file: "plain-transactions: yes", source: ".yaml:1"},
		{file: `plain-transactions: "yes"`, source: ".yaml:1"}, // as CONFIG REWRITE has written it
		{file: "plain-transactions: maybe", source: ".yaml:1"},
		{file: "plain-transactions: no", source: ".yaml:1", starts: true},
		{file: `plain-transactions: "no"`, source: ".yaml:1", starts: true},
		{file: "local-settings: [maxmemory, plain-transactions]", source: ".yaml:1", starts: true},
		{flag: "--plain-transactions", source: "--plain-transactions"},
		{flag: "--plain-transactions=no", source: "--plain-transactions", starts: true},
		{env: "RONDO_PLAIN_TRANSACTIONS=true", source: "RONDO_PLAIN_TRANSACTIONS"},
		{env: "RONDO_PLAIN_TRANSACTIONS=false", source: "RONDO_PLAIN_TRANSACTIONS", starts: true},
	} {
		flags, file := flagsFor(t, strings.Fields(c.flag)...), fileWith(t, c.file)
		l, err := Load(flags, file, strings.Fields(c.env))
		_, refused := errors.AsType[*RetiredError](err)
		if refused == c.starts || c.starts && err != nil {
			t.Errorf("%+v: %v", c, err)
		}
		if len(l.Retired) != 1 || len(l.Ignored) > 0 {
			t.Fatalf("%+v: retired %v, ignored %v", c, l.Retired, l.Ignored)
		}
		want := c.source + ": the setting plain-transactions is gone: remove it. For cheaper writes"
		if got := l.Retired[0].Error(); !strings.Contains(got, want) {
			t.Errorf("%+v: the advice is %q", c, got)
		}
		// Admin commands read the node's file, and must work before that file is corrected.
		if _, err := Read(flags, file, strings.Fields(c.env)); err != nil {
			t.Errorf("%+v: a tool gets %v", c, err)
		}
	}
}
