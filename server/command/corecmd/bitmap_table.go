package corecmd

import "github.com/rondokv/rondo/server/command"

func bitmapCommands(l settings) []command.Command {
	return []command.Command{
		{Name: "getbit", Parse: l.parseGetBit, Hits: command.HitSeen},
		{Name: "bitcount", Parse: parseBitCount, Hits: command.HitSeen},
		{Name: "bitpos", Parse: parseBitPos, Hits: command.HitSeen},
		{Name: "bitfield_ro", Parse: l.bitFields(true), Hits: command.HitSeen},

		{Name: "setbit", Parse: l.parseSetBit, Notify: notifyString("setbit")},
		{Name: "bitfield", Parse: l.bitFields(false), Notify: notifyString("setbit")},
		{Name: "bitop", Parse: parseBitOp, Hits: command.HitSeen, Notify: notifyString("set")},
	}
}

// notifyString is notifyAs for a command that writes a string and sets no expiry. Its ACL category may be @bitmap, and it writes the old
// expiry again when it cuts the string into pages.
func notifyString(name string) command.Notifier {
	return func(o *command.Noting, ts []command.Touch) {
		o.Class, ts[0].Expires = command.EventString, false
		o.Changed(name, ts)
	}
}
