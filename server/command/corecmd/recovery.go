package corecmd

import (
	"slices"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/jsoncmd"
)

// Recovery says how a write is completed when its primary has died before the reply. docs/design/replication.md#recovery has the reasons.
type Recovery uint8

// The kinds of recovery.
const (
	// NoRecovery leaves the outcome unknown.
	NoRecovery Recovery = iota
	// ByRepeat is for a write that replaces or removes what it names, whatever was there: see Repeat.
	ByRepeat
	// ByRenewal is for a pop from one end of a list or a sorted set: see Renewal.
	ByRenewal
)

// maxRecovered bounds the arguments of an overwrite and the elements of a pop. Recovery needs a write that starts in half of its time.
const maxRecovered = 10_000

// RecoveryOf returns the recovery of commands that run as one operation.
func RecoveryOf(commands ...command.Invocation) Recovery {
	all, args := NoRecovery, 0
	for i := range commands {
		r := recoveryOf(&commands[i], len(commands) == 1)
		if args += len(commands[i].Args); i > 0 && r != all || args > maxRecovered {
			return NoRecovery
		}
		all = r
	}
	return all
}

// Overwrites reports whether commands that run as one operation only replace or remove the keys and elements that they name.
func Overwrites(commands ...command.Invocation) bool {
	for i := range commands {
		if recoveryOf(&commands[i], len(commands) == 1) != ByRepeat {
			return false
		}
	}
	return len(commands) > 0
}

func recoveryOf(c *command.Invocation, alone bool) Recovery {
	switch c.Name {
	case "setex", "psetex", "mset", "del", "unlink", "hset", "hmset", "hdel", "sadd", "srem", "zrem":
		return ByRepeat
	case "set":
		if len(c.Args) == 3 || len(c.Args) == 5 && command.DeadlineWord(c.Args[3]) != command.NoDeadline {
			return ByRepeat
		}
	case "expire", "pexpire", "expireat", "pexpireat", "persist":
		if alone && len(c.Args) <= 3 { // without NX and the other conditions
			return ByRepeat
		}
	case "json.set":
		if jsoncmd.SetOverwrites(c.Args) {
			return ByRepeat
		}
	case "zadd":
		if _, isScore := resp.ParseLongDouble(c.Args[2]); isScore { // options come first
			return ByRepeat
		}
	case "lpop", "rpop", "blpop", "brpop", "lmpop", "blmpop", "zpopmin", "zpopmax", "bzpopmin", "bzpopmax", "zmpop", "bzmpop":
		return ByRenewal
	case "lmove", "blmove", "rpoplpush", "brpoplpush":
		if !slices.Equal(c.Args[1], c.Args[2]) { // to rotate a list twice would leave a second copy in it for good
			return ByRenewal
		}
	}
	return NoRecovery
}
