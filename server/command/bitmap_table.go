package command

func bitmapCommands(l Limits) []Command {
	return []Command{
		{Name: "getbit", Parse: l.parseGetBit, Hits: HitSeen},
		{Name: "bitcount", Parse: parseBitCount, Hits: HitSeen},
		{Name: "bitpos", Parse: parseBitPos, Hits: HitSeen},
		{Name: "bitfield_ro", Parse: l.bitFields(true), Hits: HitSeen},

		{Name: "setbit", Parse: l.parseSetBit, notify: notifyString("setbit")},
		{Name: "bitfield", Parse: l.bitFields(false), notify: notifyString("setbit")},
		{Name: "bitop", Parse: parseBitOp, Hits: HitSeen, notify: notifyString("set")},
	}
}

// notifyString is notifyAs for a command that writes a string and is not in the ACL category @string.
func notifyString(name string) notifier {
	return func(o *noting, ts []touch) {
		o.class = EventString
		o.changed(name, ts)
	}
}
