package resp

// NeedsChannels reports whether a user must have the right to channels to run the command.
func (c *Command) NeedsChannels() bool {
	switch c.Name {
	case "publish", "spublish", "subscribe", "psubscribe", "ssubscribe":
		return true
	}
	return false
}
