package recovery

import (
	"errors"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
)

// resend sends a transaction again under its id, until a receipt answers it. The call keeps its timeout if that fails: the error of a
// repeat says nothing about the earlier tries.
func (m *Machine) resend(a request.Attempt) {
	try := request.Try{Origin: a.Origin, Try: wire.Try{Born: a.After}}
	end := m.view.Time() + patience*m.view.Timeout
	for inTime := true; inTime; inTime = m.backOff(end) {
		if m.call.Op.Abandoned() {
			m.note(ClientGone)
			return
		}
		try.Number++
		err := m.do(Step{Kind: Resend, Try: try, Until: end}).Err
		if err == nil {
			m.note(Resent)
			m.call.Err = nil
			return
		}
		if !m.mayPass(err) {
			break
		}
	}
	m.note(ResendFailed)
}

// mayPass reports whether the next repeat may succeed after a repeat has failed.
func (m *Machine) mayPass(err error) bool {
	if timeout, ok := errors.AsType[*request.TimeoutError](err); ok {
		return timeout.Progress != request.Unknown
	}
	if unavailable, ok := errors.AsType[*quorum.UnavailableError](err); ok {
		alive, _ := m.replicas()
		return unavailable.DC == "" && alive >= unavailable.Need
	}
	return errors.Is(err, request.ErrOverloaded) || errors.Is(err, request.ErrClockCeiling)
}
