package command

func streamGroupCommands() []Command {
	return []Command{
		{Name: "xgroup|create", Parse: parseGroupCreate, notify: notifySought},
		{Name: "xgroup|setid", Parse: parseGroupSetID, notify: notifySought},
		{Name: "xgroup|destroy", Parse: parseGroupDestroy, notify: notifySought},
		{Name: "xgroup|createconsumer", Parse: parseCreateConsumer, notify: notifySought},
		{Name: "xgroup|delconsumer", Parse: parseDeleteConsumer, notify: notifySought},

		{Name: "xreadgroup", Parse: parseReadGroup, Hits: HitSeen, Split: SplitOwn, Timeout: streamTimeout, notify: notifySought},
		{Name: "xack", Parse: parseAck, Hits: HitSeen, notify: notifySought},
		{Name: "xackdel", Parse: parseXAckDel, Hits: HitSeen, notify: notifySought},
		{Name: "xdelex", Parse: parseXDelEx, notify: notifySought},
		{Name: "xclaim", Parse: parseClaim, Hits: HitSeen, notify: notifySought},
		{Name: "xautoclaim", Parse: parseAutoClaim, Hits: HitSeen, notify: notifySought},

		{Name: "xpending", Parse: parsePending, Hits: HitSeen},
		{Name: "xinfo|groups", Parse: parseInfoGroups, Hits: HitSeen},
		{Name: "xinfo|consumers", Parse: parseInfoConsumers, Hits: HitSeen},
	}
}
