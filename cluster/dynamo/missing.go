package dynamo

import "github.com/rondokv/rondo/cluster/rows"

// checkMissing returns errReadMore if a read has seen an element without an element that was written before it. A read repair carries only
// the range that was read, and the replicas answer a read at different moments:
//
//	b    answers reader Y, and has no entry of the stream yet
//	a b  store the entries 1 and 2, while c lags
//	c    gets entry 2 by the read repair of reader X, who has read entry 1 before
//	c    answers reader Y, who would skip entry 1
//
// Entry 1 is on a majority by now, so a second read at QUORUM finds it. What that read still misses was deleted, or is late because of a fault.
func (r *call) checkMissing(en *env) error {
	if en.single {
		return nil
	}
	latest := r.afterMissing
	for i := range r.exec.View.Keys {
		latest = max(latest, rows.AfterMissing(&r.exec.View.Keys[i]))
	}
	if latest == r.afterMissing || !en.place.leads() || !majorityAlive(en) {
		return nil
	}
	r.afterMissing = latest
	r.raiseLevels(en.place.most())
	return errReadMore
}
