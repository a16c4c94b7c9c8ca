package conn

import (
	"slices"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/internal/quota"
)

// input is the memory of one batch: the bytes of its commands, and their arguments, which point into them.
//
// A command may keep its arguments for ever, so an input is left to the garbage collector. The exception is a batch in which every
// command is known to keep nothing. Its input is used again, which saves most of what a SET allocates.
type input struct {
	bytes []byte
	args  [][]byte
}

// copyInput makes a copy of b the input of the next batch. It borrows one only if it is likely to come back.
func (c *Conn) copyInput(b []byte) {
	if c.reusing {
		if c.borrowed, _ = c.group.inputs.Get().(*input); c.borrowed == nil {
			c.borrowed = new(input)
		}
		c.in = *c.borrowed
	}
	c.in.bytes = append(c.in.bytes[:0], b...)
}

// hand serves the input, which holds whole commands that scan has checked.
func (c *Conn) hand() error {
	args := slices.Grow(c.in.args[:0], c.frame.Args())
	for b := c.in.bytes; len(b) > 0; {
		from := len(args)
		args, b = resp.SplitArgs(args, b)
		c.batch = append(c.batch, args[from:len(args):len(args)])
	}
	c.in.args = args
	c.account.Set(quota.Request, c.requestBytes())
	err := c.runBatch()
	if c.reusing && c.borrowed != nil {
		*c.borrowed = c.in
		c.group.inputs.Put(c.borrowed)
	}
	c.in, c.borrowed = input{}, nil
	c.account.Set(quota.Request, c.requestBytes())
	return err
}
