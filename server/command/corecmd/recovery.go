package corecmd

import (
	"slices"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/jsoncmd"
)

// maxRecovered limits the arguments and the elements of a pop that is recovered. Recovery needs a write that starts in half of its time.
const maxRecovered = 10_000

// Pops reports whether commands that run as one operation only pop from the ends of lists or sorted sets, so that a Renewal can save their
// elements when the primary dies. docs/design/replication.md#pops-below-quorum has the reasons.
func Pops(commands ...command.Invocation) bool {
	args := 0
	for i := range commands {
		args += len(commands[i].Args)
		if !pops(&commands[i]) || args > maxRecovered {
			return false
		}
	}
	return len(commands) > 0
}

func pops(c *command.Invocation) bool {
	switch c.Name {
	case "lpop", "rpop", "blpop", "brpop", "lmpop", "blmpop", "zpopmin", "zpopmax", "bzpopmin", "bzpopmax", "zmpop", "bzmpop":
		return true
	case "lmove", "blmove", "rpoplpush", "brpoplpush":
		return !slices.Equal(c.Args[1], c.Args[2]) // to rotate a list twice would leave a second copy in it for good
	}
	return false
}

// Overwrites reports whether a command only replaces or removes the keys and elements that it names. A pipeline lets such commands overlap.
func Overwrites(c command.Invocation) bool {
	switch c.Name {
	case "setex", "psetex", "mset", "del", "unlink", "hset", "hmset", "hdel", "sadd", "srem", "zrem":
		return true
	case "set":
		return len(c.Args) == 3 || len(c.Args) == 5 && command.DeadlineWord(c.Args[3]) != command.NoDeadline
	case "expire", "pexpire", "expireat", "pexpireat", "persist":
		return len(c.Args) <= 3 // without NX and the other conditions
	case "json.set":
		return jsoncmd.SetOverwrites(c.Args)
	case "zadd":
		_, isScore := resp.ParseLongDouble(c.Args[2]) // options come first
		return isScore
	}
	return false
}
