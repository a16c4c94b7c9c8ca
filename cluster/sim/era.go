package sim

import "github.com/rondokv/rondo/engine/object"

// eraLog is what the checks of expiries must know about times that were set back.
type eraLog struct {
	reached [object.LastEra + 1]int64 // the latest time of an evaluation in each era
	carried map[int64]object.Era      // by the time of an expiry: the latest era in which a row has had it
}

func (l *eraLog) evaluated(at object.HLC) {
	l.reached[at.Era()] = max(l.reached[at.Era()], at.UnixMilli())
}

func (l *eraLog) stored(e *object.Expiry) {
	if l.carried == nil {
		l.carried = map[int64]object.Era{}
	}
	l.carried[e.At] = max(l.carried[e.At], e.Clear().HLC.Era())
}

// mayHavePassed reports whether an expiry that x wrote has passed at now, or in another era since x.
func (l *eraLog) mayHavePassed(x touch, at int64, now object.HLC) bool {
	first := now.Era()
	for _, s := range x.rec.evaluations {
		first = min(first, s.HLC.Era())
	}
	for era := first; era <= object.LastEra; era++ {
		if era != now.Era() && at < l.reached[era] {
			return true
		}
	}
	return at < now.UnixMilli()
}

// mayHaveEnded reports whether an expiry that x wrote may have ended a write by now.
func (l *eraLog) mayHaveEnded(x, write touch, now object.HLC) bool {
	written := write.rec.at(write.i).HLC
	for _, at := range x.rec.ends[x.i] {
		covers := written.UnixMilli() <= at || written.Era() < l.carried[at]
		if x.rec.outcome != refused && covers && l.mayHavePassed(x, at, now) {
			return true
		}
	}
	return false
}

// endOf returns the stamp up to which an expiry clears at least, given the stamp that wrote it.
func endOf(written object.Stamp, at int64) object.Stamp {
	return object.Stamp{HLC: object.LastOf(written.HLC.Era().At(at).Millis())}
}

// expiryInEra names an expiry as the readers of one era see it. In a later era it may be pending again.
type expiryInEra struct {
	stamp object.Stamp
	era   object.Era
}
