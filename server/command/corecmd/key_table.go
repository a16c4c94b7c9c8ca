package corecmd

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

func keyCommands(l settings) []command.Command {
	const anyType = object.TypeNone
	return []command.Command{
		{Name: "del", Parse: onlyHeads(evalDelete), Split: command.SplitSum, Use: command.UseNone, Heads: true},
		{Name: "unlink", Parse: onlyHeads(evalDelete), Split: command.SplitSum, Use: command.UseNone, Heads: true},
		{Name: "delex", Parse: parseDelEx},
		{Name: "delifeq", Parse: parseDelIfEq},
		{Name: "exists", Parse: onlyHeads(evalExists), Split: command.SplitSum, Hits: command.HitCount, Use: command.UseNone, Heads: true},
		{Name: "touch", Parse: onlyHeads(evalExists), Split: command.SplitSum, Hits: command.HitCount, Use: command.UseAlways, Heads: true},
		{Name: "type", Parse: onlyKey(anyType, evalType), Hits: command.HitUnlessNone, Use: command.UseNone, Heads: true},
		{Name: "rename", Parse: renaming(true), Notify: notifyTransfer("rename")},
		{Name: "sort", Parse: l.sorting("sort"), Hits: command.HitSeen, Notify: command.NotifyAs("sortstore")},
		{Name: "sort_ro", Parse: l.sorting("sort_ro"), Hits: command.HitSeen},
		{Name: "renamenx", Parse: renaming(false), Notify: notifyTransfer("rename")},
		{Name: "copy", Parse: l.parseCopy, Hits: command.HitSeen, Notify: notifyTransfer("copy")},
		{Name: "move", Parse: l.parseMove, Notify: notifyTransfer("move")},
		{Name: "swapdb", Parse: l.parseSwapDB},

		{Name: "expire", Parse: expiring("expire", command.AfterSeconds), Notify: notifyExpiry},
		{Name: "pexpire", Parse: expiring("pexpire", command.AfterMillis), Notify: notifyExpiry},
		{Name: "expireat", Parse: expiring("expireat", command.AtSeconds), Notify: notifyExpiry},
		{Name: "pexpireat", Parse: expiring("pexpireat", command.AtMillis), Notify: notifyExpiry},
		{Name: "persist", Parse: parsePersist, Notify: notifyExpiry},
		{Name: "ttl", Parse: onlyKey(anyType, timeLeft(command.AfterSeconds)), Hits: command.HitUnlessMinus2, Use: command.UseNone, Heads: true},
		{Name: "pttl", Parse: onlyKey(anyType, timeLeft(command.AfterMillis)), Hits: command.HitUnlessMinus2, Use: command.UseNone, Heads: true},
		{Name: "expiretime", Parse: onlyKey(anyType, timeLeft(command.AtSeconds)), Hits: command.HitUnlessMinus2, Use: command.UseNone, Heads: true},
		{Name: "pexpiretime", Parse: onlyKey(anyType, timeLeft(command.AtMillis)), Hits: command.HitUnlessMinus2, Use: command.UseNone, Heads: true},

		{Name: "object|encoding", Parse: l.parseEncoding, Hits: command.HitUnlessNil, Use: command.UseNone},
		{Name: "object|refcount", Parse: onlyKey(anyType, ifThere(resp.Int(1))), Hits: command.HitUnlessNil, Use: command.UseNone},
		{Name: "object|idletime", Parse: l.parseIdleTime, Hits: command.HitSeen, Use: command.UseAsks},
		{Name: "object|freq", Parse: parseFrequency, Hits: command.HitSeen, Use: command.UseAsks},
		{Name: "memory|usage", Parse: parseMemoryUsage, Use: command.UseNone},
	}
}
