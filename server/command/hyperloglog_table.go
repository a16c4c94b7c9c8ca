package command

func hyperLogLogCommands(l settings) []Command {
	return []Command{
		{Name: "pfadd", Parse: parsePFAdd, notify: notifyPFAdd},
		{Name: "pfcount", Parse: onlyKeys(l.evalPFCount), Hits: HitSeen},
		{Name: "pfmerge", Parse: onlyKeys(evalPFMerge), Hits: HitSeen, notify: notifyAs("pfadd")},
	}
}
