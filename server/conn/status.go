package conn

// Any goroutine may call the methods of this file.

// LastRead returns Group.Now at the last read, or at the accept before the first.
func (c *Conn) LastRead() int64 { return c.readAt.Load() }

// BytesIn returns the number of bytes received.
func (c *Conn) BytesIn() int64 { return c.bytesIn.Load() }

// BytesOut returns the number of bytes sent.
func (c *Conn) BytesOut() int64 { return c.bytesOut.Load() }

// Reads returns the number of reads from the client.
func (c *Conn) Reads() int64 { return c.reads.Load() }

// Writes returns the number of writes to the client.
func (c *Conn) Writes() int64 { return c.writes.Load() }

// QueryBuffer returns the received bytes of an unfinished command, and the size of the buffer that holds them.
func (c *Conn) QueryBuffer() (used, size int64) {
	return c.unserved.Load(), max(c.bufRoom.Load(), ReadBufferSize)
}

// Unsent returns the remaining bytes of a long write that is under way.
func (c *Conn) Unsent() int64 { return c.unsent.Load() }

// RecordClose counts the connection as closed by the server, and keeps the reason for the log. The caller ends the connection.
func (c *Conn) RecordClose(cause Cause, why string) {
	c.group.Counters.Closed[cause].Add(1)
	c.closeReason.Store(&why)
}

// CloseReason returns the reason of the last RecordClose; empty if there was none.
func (c *Conn) CloseReason() string {
	if why := c.closeReason.Load(); why != nil {
		return *why
	}
	return ""
}
