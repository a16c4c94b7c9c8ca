package command

func hyperLogLogCommands() []Command {
	return []Command{
		{Name: "pfadd", Parse: parsePFAdd, notify: notifyPFAdd},
		{Name: "pfcount", Parse: onlyKeys(evalPFCount), Hits: HitSeen},
		{Name: "pfmerge", Parse: onlyKeys(evalPFMerge), Hits: HitSeen, notify: notifyAs("pfadd")},
	}
}
