package corecmd

import "github.com/rondokv/rondo/server/command"

func hyperLogLogCommands(l settings) []command.Command {
	return []command.Command{
		{Name: "pfadd", Parse: parsePFAdd, Notify: notifyPFAdd},
		{Name: "pfcount", Parse: onlyKeys(l.evalPFCount), Hits: command.HitSeen},
		{Name: "pfmerge", Parse: onlyKeys(evalPFMerge), Hits: command.HitSeen, Notify: command.NotifyAs("pfadd")},
	}
}
