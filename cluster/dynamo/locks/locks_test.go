package locks

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/invariantstest"
)

func TestWrongQueueBreaksInvariants(t *testing.T) {
	for text, spoil := range map[string]func(younger *Ticket){
		"two holders":  func(younger *Ticket) { younger.Granted = true },
		"out of order": func(younger *Ticket) { younger.Age.HLC = 1 },
	} {
		invariantstest.Breaks(t, text, func(*testing.T) {
			var q Queue
			q.Add(&Ticket{Age: object.Stamp{HLC: 2}, Keys: []KeyID{7, 8}, Granted: true})
			q.Add(&Ticket{Age: object.Stamp{HLC: 3}, Keys: []KeyID{8}})
			spoil(q.Tickets[1])
			q.BeginPass(func(*Ticket) bool { return true })
		})
	}
}
