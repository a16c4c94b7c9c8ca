package command

func hyperLogLogCommands(l Limits) []Command {
	return []Command{
		{Name: "pfadd", Parse: parsePFAdd, notify: notifyPFAdd},
		{Name: "pfcount", Parse: onlyKeys(l.Counts.evalPFCount), Hits: HitSeen},
		{Name: "pfmerge", Parse: onlyKeys(evalPFMerge), Hits: HitSeen, notify: notifyAs("pfadd")},
	}
}
