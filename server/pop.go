package server

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// popTries is how often SPOP is offered drawn members before it loads all. Each time it gets twice as many.
const popTries = 6

// pop starts SPOP. Of a long set it needs names of members, which are drawn ahead. Only then does it wait for what the command finds, since
// the next one must see the set without it. op is o, or notes something about it.
func (s *session) pop(t *step, op command.Op, o *command.Pop, slot object.Slot) {
	names := &s.srv.remembered
	for try := range popTries {
		offered := (try > 0 || names.some.Load()) && names.offer(o, try)
		s.start(t, op, slot, true)
		if offered && t.call.Pending() {
			s.settle()
		}
		if t.call.Pending() || t.call.Err != nil {
			return
		}
		if l := o.LongReply(); l != nil {
			if _, err := names.answerLong(walks{t.call.Elements(l.Key, l.Kind, l.Clear, l.At), s.srv.walks}, l); err != nil {
				t.call.Err = err
				return
			}
		} else if !o.Short() {
			return
		}
		s.takeBack(t)
	}
	o.Load()
	s.start(t, op, slot, true)
}

// takeBack makes a step that has done nothing ready to begin again. Finish comes first all the same: the step may have stored what others
// wait for. It gets the earlier calls of the chunk too. The step may have seen what they wrote, and nobody else waits for that to be durable.
func (s *session) takeBack(t *step) {
	if n := len(s.pipe.calls); n > 0 && s.pipe.calls[n-1] == &t.call {
		s.srv.node.FinishAll(s.pipe.calls, s.pipe.joints)
		s.pipe.calls[n-1] = nil
		s.pipe.calls = s.pipe.calls[:n-1]
	}
	t.call.Reset()
	t.reply = resp.Value{}
}

// offer offers SPOP drawn names, more of them with each try. It reports whether there were any.
func (r *remembered) offer(o *command.Pop, try int) bool {
	k := o.Reads().Keys[0]
	place := placeOfNames{db: k.DB, kind: object.SubSetMember, key: string(k.Name)}
	defer r.enter(place)()
	return o.Offer(memory{r, place}, 1<<try)
}
