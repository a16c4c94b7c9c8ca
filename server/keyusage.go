package server

import (
	"bytes"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/stats"
)

// useCounter reports to the evictor which keys a client has used. Only the client's node counts a command, so the command counts once,
// whichever nodes have run it and however often.
type useCounter struct {
	evictor *evict.Evictor
	layout  command.Layout
	noTouch bool
	batch   []evict.Use // scratch memory; empty between calls of chunk and transaction
}

// useBatch is how many uses the evictor gets at once.
const useBatch = 64

// uses returns the counter for the commands that have just run; nil if the eviction policy needs none.
func (s *session) uses() *useCounter {
	evictor := s.srv.node.Evictor()
	if !evictor.Tracking() {
		return nil
	}
	c := &s.pipe.scratch.uses
	c.evictor, c.layout, c.noTouch = evictor, s.srv.opt.Layout, s.attrs.noTouch // only this goroutine changes noTouch
	return c
}

func (c *useCounter) chunk(steps []*step) {
	for _, t := range steps {
		switch e := t.e; {
		case e == nil:
		case e.script:
			t.Report().EachUse(c.add)
		case e.onKeys[plainMode].Parse != nil:
			f := command.Finished{Facts: e.cmd, Hits: e.hits, Use: e.use, DB: t.DB, Args: t.Args, Op: t.Op(), Reply: t.Reply}
			f.EachUse(c.add)
		}
	}
	c.flush()
}

func (c *useCounter) transaction(x *execution) {
	for i, q := range x.queue {
		switch e, plan := q.e, &x.tx.Plans[i]; {
		case e.script:
			plan.Report().EachUse(c.add)
		case plan.OnKeys():
			f := command.Finished{Facts: e.cmd, Hits: e.hits, Use: e.use, DB: plan.DB, Args: q.args, Op: plan.Op, Reply: plan.Reply}
			f.EachUse(c.add)
		}
	}
	c.flush()
}

func (c *useCounter) add(key object.KeyRef, found, always bool) {
	if c.noTouch && !always {
		return
	}
	if c.batch = append(c.batch, evict.Use{Key: key, Found: found}); len(c.batch) == useBatch {
		c.flush()
	}
}

func (c *useCounter) flush() {
	if len(c.batch) > 0 {
		c.evictor.Used(c.batch, c.layout.Slot)
		clear(c.batch)
		c.batch = c.batch[:0]
	}
}

// Hot keys are sampled at the client's node, where commands are counted: after a chunk, and after EXEC. So every way to run a command is
// covered, and a command that is refused or redirected does not count.

// sampledKeys limits how many keys of one command are counted. Of more keys, an evenly spread part stands for all.
const sampledKeys = 64

// keySampler passes one command of every few to the hot keys.
type keySampler struct {
	hot   *stats.HotKeys
	every int64
}

func (k keySampler) chunk(steps []*step) {
	for _, t := range steps {
		if t.e != nil {
			k.command(t.e, t.DB, t.Args)
		}
	}
}

func (k keySampler) transaction(x *execution) {
	for i, q := range x.queue {
		if !x.tx.Plans[i].Refused {
			k.command(q.e, x.tx.Plans[i].DB, q.args)
		}
	}
}

func (k keySampler) command(e *entry, db uint8, args [][]byte) {
	if rand.Int64N(k.every) != 0 || !e.cmd.HasKeys() {
		return
	}
	var room [8]resp.KeyRef
	keys, _ := e.cmd.AppendKeyRefs(room[:0], args) // none if the arguments are wrong
	stride := 1 + len(keys)/(sampledKeys+1)
	for i := rand.IntN(stride); i < len(keys); i += stride {
		name := args[keys[i].Pos]
		if stride == 1 && slices.ContainsFunc(keys[:i], func(r resp.KeyRef) bool { return bytes.Equal(args[r.Pos], name) }) {
			continue
		}
		k.hot.Add(db, name, e.write && keys[i].Flags&resp.KeyRO == 0, k.every*int64(stride))
	}
}
