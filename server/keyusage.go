package server

import (
	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
)

// useCounter tells the evictor which keys a client has used. Only the client's node counts a command, so the command counts once,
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
