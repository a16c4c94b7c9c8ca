package conf

import (
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestLuaTimeLimitIsAnAlias(t *testing.T) {
	if s, ok := Lookup("lua-time-limit"); !ok || s.Name != "busy-reply-threshold" {
		t.Errorf("CONFIG finds %q", s.Name)
	}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	Bind(flags)
	if err := flags.Parse([]string{"--lua-time-limit", "70"}); err != nil {
		t.Fatal(err)
	}
	file := fileWith(t, "lua-time-limit: 80\n")
	if c, err := loadConfig(flags, file, nil); err != nil || c.ScriptTime != 70*time.Millisecond {
		t.Errorf("flag: %v, %v", c.ScriptTime, err)
	}
	c, err := loadConfig(nil, file, nil)
	if err != nil || c.ScriptTime != 80*time.Millisecond {
		t.Errorf("file: %v, %v", c.ScriptTime, err)
	}
	c.ScriptTime = time.Second
	if err := Rewrite(c, []string{"busy-reply-threshold"}, nil); err != nil {
		t.Fatal(err)
	}
	if c, err := loadConfig(nil, file, nil); err != nil || c.ScriptTime != time.Second {
		t.Errorf("rewritten file: %v, %v", c.ScriptTime, err)
	}
	if _, err := loadConfig(nil, fileWith(t, "lua-time-limit: 80\nbusy-reply-threshold: 90\n"), nil); err == nil {
		t.Error("a file may set both names")
	}
}
