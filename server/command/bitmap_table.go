package command

func bitmapCommands(l settings) []Command {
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

// notifyString is notifyAs for a command that writes a string and sets no expiry. Its ACL category may be @bitmap, and it writes the old
// expiry again when it cuts the string into pages.
func notifyString(name string) notifier {
	return func(o *noting, ts []touch) {
		o.class, ts[0].expires = EventString, false
		o.changed(name, ts)
	}
}
