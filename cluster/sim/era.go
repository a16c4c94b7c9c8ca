package sim

import "github.com/rondokv/rondo/engine/object"

// eraLog is what the checks of expiries must know about times that were set back.
type eraLog struct {
	reached map[object.EraID]int64 // the latest time of an evaluation in each era
	carried map[int64]object.EraID // by the time of an expiry: the latest era in which a row has had it
}

func (l *eraLog) evaluated(at object.HLC) {
	if l.reached == nil {
		l.reached = map[object.EraID]int64{}
	}
	l.reached[at.EraID()] = max(l.reached[at.EraID()], at.UnixMilli())
}

func (l *eraLog) stored(e *object.Expiry) {
	if l.carried == nil {
		l.carried = map[int64]object.EraID{}
	}
	l.carried[e.At] = max(l.carried[e.At], e.Clear().HLC.EraID())
}

// mayHavePassed reports whether an expiry that x wrote has passed at now, or in another era since x.
func (l *eraLog) mayHavePassed(x touch, at int64, now object.HLC) bool {
	first := now.EraID()
	for _, s := range x.rec.evaluations {
		first = min(first, s.HLC.EraID())
	}
	for era, reached := range l.reached {
		if era >= first && era != now.EraID() && at < reached {
			return true
		}
	}
	return at < now.UnixMilli()
}

// mayHaveEnded reports whether an expiry that x wrote may have ended a write by now.
func (l *eraLog) mayHaveEnded(x, write touch, now object.HLC) bool {
	written := write.rec.at(write.i).HLC
	for _, at := range x.rec.ends[x.i] {
		covers := written.UnixMilli() <= at || written.EraID() < l.carried[at]
		if x.rec.outcome != refused && covers && l.mayHavePassed(x, at, now) {
			return true
		}
	}
	return false
}

// endOf returns the stamp up to which an expiry clears at least, given the stamp that wrote it.
func endOf(written object.Stamp, at int64) object.Stamp {
	return object.Stamp{HLC: written.HLC.EraID().At(at).EndOfMilli()}
}

// expiryInEra names an expiry as the readers of one era see it. In a later era it may be pending again.
type expiryInEra struct {
	stamp object.Stamp
	era   object.EraID
}
