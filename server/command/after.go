package command

// Message is a PUBLISH or an SPUBLISH of a script.
type Message struct {
	Shard            bool
	Channel, Payload []byte
}

// effect is a call that waits for the end of a program.
type effect struct {
	run     func()
	message *Message // that run publishes, or nil
}

// MessagesOf returns the messages that Conclude would publish.
func MessagesOf(op Op) (all []Message) {
	if p := programOf(op); p != nil {
		for _, e := range p.after {
			if e.message != nil {
				all = append(all, *e.message)
			}
		}
	}
	return all
}

// After has fn called when the program is done and its client is about to be told. An evaluation that does not count calls nothing.
func (s *Steps) After(fn func()) { s.after = append(s.after, effect{run: fn}) }

// Conclude calls what a program has asked for with Steps.After. It is for the node that ran the operation, once that is known to be done.
func Conclude(op Op) {
	if p := programOf(op); p != nil {
		after := p.after
		p.after = nil
		for _, e := range after {
			e.run()
		}
	}
}

// ConcludeUnpublished is Conclude for a caller that publishes MessagesOf itself. The operation keeps these messages.
func ConcludeUnpublished(op Op) {
	if p := programOf(op); p != nil {
		for _, e := range p.after {
			if e.message == nil {
				e.run()
			}
		}
	}
}

// Concludes reports whether Conclude has anything to call.
func Concludes(op Op) bool {
	p := programOf(op)
	return p != nil && len(p.after) > 0
}

// programOf returns the program that an operation is, also where another type notes something about it; nil: it is none.
func programOf(op Op) *Program {
	p, _ := Inner(op).(*Program)
	return p
}
