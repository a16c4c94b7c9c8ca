package server

import (
	"bytes"
	"runtime/debug"
	"slices"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// longReads is what forwarded commands on long collections share. A session's commands have the same in the Server.
type longReads struct {
	names remembered
	walks chan struct{}
}

var _ cluster.LongOp = (*forwardedOp)(nil)

// ReadsLong implements cluster.LongOp.
func (o *forwardedOp) ReadsLong() bool {
	_, ok := command.Inner(o.op).(command.LongReader)
	return ok
}

// Unfinished implements cluster.LongOp.
func (o *forwardedOp) Unfinished() bool {
	pop, ok := command.Inner(o.op).(*command.Pop)
	return ok && pop.Short() || o.longReply() != nil
}

func (o *forwardedOp) longReply() *command.Long {
	return command.Inner(o.op).(command.LongReader).LongReply()
}

// Finish implements cluster.LongOp. It does what session.sendLong and session.pop do for a client of this node.
func (o *forwardedOp) Finish(from cluster.ElementSource) (again bool, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			o.reply, again, err = errInternal.Value(), false, nil
			if o.onPanic != nil {
				o.onPanic(cause, debug.Stack())
			}
		}
	}()
	if l := o.longReply(); l != nil {
		all := walks{from.Elements(l.Key, l.Kind, l.Clear, l.At), o.long.walks}
		if l.Answer != nil {
			o.reply, err = o.long.names.answerLong(all, l)
		} else {
			o.reply, err = wholeReply(all, l)
		}
	}
	pop, ok := command.Inner(o.op).(*command.Pop)
	if !ok || err != nil {
		return false, err
	}
	if o.tries++; o.tries == popTries {
		pop.Load()
	} else {
		o.long.names.offer(pop, o.tries-1)
	}
	return true, nil
}

// wholeReply returns the reply that shows all elements of a long collection.
func wholeReply(all command.Elements, l *command.Long) (resp.Value, error) {
	v := resp.Value{Kind: l.As}
	if l.Sorted != nil {
		values, err := l.Sorted(all)
		if err == nil {
			v.Elems = slices.Collect(values)
		}
		return v, err
	}
	err := all.Each(func(name []byte, e *object.ElementRow) bool {
		if l.Names {
			v.Elems = append(v.Elems, resp.Bulk(bytes.Clone(name)))
		}
		if l.Values {
			v.Elems = append(v.Elems, resp.Bulk(bytes.Clone(e.Value)))
		}
		return true
	})
	return v, err
}
