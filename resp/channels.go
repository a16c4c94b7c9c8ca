package resp

// NeedsChannels reports whether a user must have the right to channels to run the command.
func (c *Command) NeedsChannels() bool {
	switch c.Name {
	case "publish", "spublish", "subscribe", "psubscribe", "ssubscribe":
		return true
	}
	return false
}

// Publishes reports whether the command sends a message to subscribers.
func (c *Command) Publishes() bool { return c.Name == "publish" || c.Name == "spublish" }
