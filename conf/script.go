package conf

import "time"

// scriptSettings bound what one script may take.
func scriptSettings() []Setting {
	return []Setting{
		{
			Name: "busy-reply-threshold", Group: groupClients, Redis: "lua-time-limit", Alias: true, Unit: "milliseconds", Runtime: true, Ring: true,
			Doc:   "How long a [script](limits.md#scripts) may run.",
			codec: duration("whole milliseconds such as 5000 or 5s", span{time.Millisecond, time.Hour, time.Millisecond}, func(c *Config) *time.Duration { return &c.ScriptTime }),
		}, {
			Name: "script-max-memory", Group: groupClients, Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "[Memory limit](limits.md#scripts) of one script.",
			codec: size(1*mb, 16*gb, func(c *Config) *int64 { return &c.ScriptMemory }),
		},
	}
}
