package server

import (
	"slices"

	"github.com/rondokv/rondo/resp"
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
func (w *wire) copyInput(b []byte) {
	if w.reusing {
		if w.borrowed, _ = w.srv.inputs.Get().(*input); w.borrowed == nil {
			w.borrowed = new(input)
		}
		w.in = *w.borrowed
	}
	w.in.bytes = append(w.in.bytes[:0], b...)
}

// hand serves the input, which holds whole commands that scan has checked.
func (w *wire) hand() error {
	args := slices.Grow(w.in.args[:0], w.frame.Args())
	for b := w.in.bytes; len(b) > 0; {
		from := len(args)
		args, b = resp.SplitArgs(args, b)
		w.batch = append(w.batch, args[from:len(args):len(args)])
	}
	err := w.runBatch()
	if w.reusing && w.borrowed != nil {
		*w.borrowed = input{w.in.bytes, args}
		w.srv.inputs.Put(w.borrowed)
	}
	w.in, w.borrowed = input{}, nil
	return err
}

// isTransient reports whether all that a command keeps of its arguments is copied into rows.
func (e *entry) isTransient() bool {
	return e.cmd.Docs != nil && e.cmd.Docs.Group == "string" ||
		slices.Contains([]string{"del", "unlink", "exists", "expire", "pexpire", "ttl", "pttl"}, e.cmd.Name)
}

// keepsArgs reports whether anything may refer to the arguments of a step after its reply was written.
func (t *step) keepsArgs() bool { return t.e == nil || !t.e.transient || !t.call.Released() }
