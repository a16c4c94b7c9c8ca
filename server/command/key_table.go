package command

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

func keyCommands(l settings) []Command {
	const anyType = object.TypeNone
	return []Command{
		{Name: "del", Parse: onlyHeads(evalDelete), Split: SplitSum, Use: UseNone, Heads: true},
		{Name: "unlink", Parse: onlyHeads(evalDelete), Split: SplitSum, Use: UseNone, Heads: true},
		{Name: "delex", Parse: parseDelEx},
		{Name: "delifeq", Parse: parseDelIfEq},
		{Name: "exists", Parse: onlyHeads(evalExists), Split: SplitSum, Hits: HitCount, Use: UseNone, Heads: true},
		{Name: "touch", Parse: onlyHeads(evalExists), Split: SplitSum, Hits: HitCount, Use: UseAlways, Heads: true},
		{Name: "type", Parse: onlyKey(anyType, evalType), Hits: HitUnlessNone, Use: UseNone, Heads: true},
		{Name: "rename", Parse: renaming(true), notify: notifyTransfer("rename")},
		{Name: "sort", Parse: l.sorting("sort"), Hits: HitSeen, notify: notifyAs("sortstore")},
		{Name: "sort_ro", Parse: l.sorting("sort_ro"), Hits: HitSeen},
		{Name: "renamenx", Parse: renaming(false), notify: notifyTransfer("rename")},
		{Name: "copy", Parse: parseCopy, Hits: HitSeen, notify: notifyTransfer("copy")},
		{Name: "move", Parse: parseMove, notify: notifyTransfer("move")},
		{Name: "swapdb", Parse: l.parseSwapDB},

		{Name: "expire", Parse: expiring("expire", afterSeconds), notify: notifyExpiry},
		{Name: "pexpire", Parse: expiring("pexpire", afterMillis), notify: notifyExpiry},
		{Name: "expireat", Parse: expiring("expireat", atSeconds), notify: notifyExpiry},
		{Name: "pexpireat", Parse: expiring("pexpireat", atMillis), notify: notifyExpiry},
		{Name: "persist", Parse: parsePersist, notify: notifyExpiry},
		{Name: "ttl", Parse: onlyKey(anyType, timeLeft(afterSeconds)), Hits: HitUnlessMinus2, Use: UseNone, Heads: true},
		{Name: "pttl", Parse: onlyKey(anyType, timeLeft(afterMillis)), Hits: HitUnlessMinus2, Use: UseNone, Heads: true},
		{Name: "expiretime", Parse: onlyKey(anyType, timeLeft(atSeconds)), Hits: HitUnlessMinus2, Use: UseNone, Heads: true},
		{Name: "pexpiretime", Parse: onlyKey(anyType, timeLeft(atMillis)), Hits: HitUnlessMinus2, Use: UseNone, Heads: true},

		{Name: "object|encoding", Parse: l.parseEncoding, Hits: HitUnlessNil, Use: UseNone},
		{Name: "object|refcount", Parse: onlyKey(anyType, ifThere(resp.Int(1))), Hits: HitUnlessNil, Use: UseNone},
		{Name: "object|idletime", Parse: l.parseIdleTime, Hits: HitSeen, Use: UseAsks},
		{Name: "object|freq", Parse: parseFrequency, Hits: HitSeen, Use: UseAsks},
		{Name: "memory|usage", Parse: parseMemoryUsage, Use: UseNone},
	}
}
