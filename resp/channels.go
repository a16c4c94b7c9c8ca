package resp

// Publishes reports whether the command sends a message to subscribers.
func (c *Command) Publishes() bool { return c.Name == "publish" || c.Name == "spublish" }
