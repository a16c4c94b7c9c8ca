package sim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// outcome is what a client knows of an operation.
type outcome uint8

const (
	pending outcome = iota
	succeeded
	refused // nothing was stored
	unknown // it may have taken effect, or may yet
)

func (o outcome) String() string { return [...]string{"pending", "ok", "refused", "unknown"}[o] }

// record is one operation in the history.
type record struct {
	id       uint32
	client   int // -1: the final reads
	node     int
	commands []command
	multi    bool // as a MULTI, unless it is a script
	script   bool
	shared   bool // its commands are consecutive commands of a pipeline
	atomic   bool // request.Request.Atomic
	spans    bool // its keys lie in several slots
	unlocked bool // it has run as a snapshot
	locks    bool // it is a part of a snapshot, and no snapshot itself
	write    bool
	levels   [2]quorum.Choice // read, write
	invoked  Time
	finished Time
	timeout  Time
	replicas int  // the length of the shortest list, at its beginning or its end
	lead     Time // how far ahead clocks may have been, see leadSince
	outcome  outcome
	err      error
	results  []result
	reply    string // of a command on a strict key: see wordsOf

	renewed   bool                // its recovery has made a renewal
	decisions []recovery.Decision // of its recovery
	batchKeys []object.KeyRef     // the keys of its latest batch over several slots

	// What the whole world knows of it beside.
	evaluations []object.Stamp   // that changed something
	stamps      [][]object.Stamp // by command: its stamp in each of these evaluations
	runs        []object.Stamp   // the evaluations of which a row was stored
	tries       [][]result       // their results, of an operation on a group
	written     []object.Stamp   // by command: the greatest stamp that a stored row had for its token
	ends        [][]int64        // by command: expiries that its evaluations wrote
	texts       [][]string       // by command: strings that its evaluations wrote
	gone        [][]uint64       // by command: siblings that its evaluations superseded
	stored      bool             // something of it was in a row
	before      []before         // by command: what was known of the key when it began
}

func (r *record) blind() bool {
	for i := range r.commands {
		if !r.commands[i].verb.blind() {
			return false
		}
	}
	return true
}

// at returns the stamp that command i took effect at, as far as is known: a blind one may have been stamped again, which shows in
// the rows; what looked is stamped once an evaluation.
func (r *record) at(i int) object.Stamp {
	if r.commands[i].verb.blind() {
		return object.MaxOf(r.results[i].stamp, r.written[i])
	}
	return r.results[i].stamp
}

func (r *record) String() string {
	text := fmt.Sprintf("#%d client %d node %d [%d.%06d", r.id, r.client, r.node, r.invoked/millisecond, r.invoked%millisecond)
	if r.outcome != pending {
		text += fmt.Sprintf(" - %d.%06d", r.finished/millisecond, r.finished%millisecond)
	}
	text += fmt.Sprintf("] %v/%v", r.levels[0], r.levels[1])
	for i := range r.commands {
		text += " " + r.commands[i].String()
		if r.outcome == succeeded {
			if res := &r.results[i]; r.reply != "" {
				text += fmt.Sprintf(" got %q", r.reply)
			} else if res.looked {
				text += " saw " + res.saw.String()
				if len(res.list)+len(res.gone) > 0 {
					text += fmt.Sprintf(" list %x took %x", res.list, res.gone)
				}
				if res.saw.expireAt != 0 {
					text += fmt.Sprintf(" at %d", res.stamp.HLC.UnixMilli())
				}
			}
			if r.results[i].applied {
				text += fmt.Sprintf(" wrote @%v", r.at(i))
			}
		} else if len(r.evaluations) > 0 {
			text += fmt.Sprintf(" evaluated %v written %v", r.evaluations, r.written[i])
		}
	}
	text += " -> " + r.outcome.String()
	if r.err != nil {
		text += " " + r.err.Error()
	}
	if len(r.decisions) > 0 {
		text += fmt.Sprintf(" after %q", r.decisions)
	}
	return text
}

// history is all that clients did.
type history struct {
	records []*record
	backups []*record // each as a read of one group
	replies []sentReply
	keys    []keyHistory
	owner   map[object.Stamp]uint32 // of every stamp that an evaluation took
	wholes  map[object.Stamp]whole  // by the stamps of the writes of transactions

	renewals map[object.Stamp]bool // the stamps that renewals took
}

// keyHistory is what the checks keep of one key.
type keyHistory struct {
	span      object.Span // of its rows in a store
	replicas  int         // when the run began
	moved     bool        // its owners have changed since: levels by number promise nothing any more
	relocated bool        // other nodes are its replicas than were once
	lax       bool        // it has had a write below QUORUM
	floors    []pair      // by how many replicas are known to hold it
	edges     edges
	replaced  map[uint64]overwritten // by token: when somebody who had seen it and wrote over it was first acknowledged at QUORUM or above
	settled   []settled              // writes of the value that were acknowledged at QUORUM or above, in that order
	ended     []touch                // SETEX and EXPIRE that were acknowledged so, in that order
	passed    map[expiryInEra]Time   // when an expiry was first shown at QUORUM to have passed
	touched   []touch                // every command on it, in the order of invocation
	forgotten floor                  // what was removed after deletion rounds

	forgottenContext object.Stamp            // the latest update of a set of siblings that was removed likewise
	removals         map[string]object.Stamp // of it the elements, by their subs
}

// touch is one command of a record.
type touch struct {
	rec *record
	i   int
}

func (t touch) command() *command { return &t.rec.commands[t.i] }

// lastStamp returns the command's stamp in the last evaluation that has changed something. REQUIRES: there is one.
func (t touch) lastStamp() object.Stamp { return t.rec.stamps[t.i][len(t.rec.evaluations)-1] }

func (h *history) start(w *world) {
	h.owner, h.wholes = map[object.Stamp]uint32{}, map[object.Stamp]whole{}
	h.renewals = map[object.Stamp]bool{}
	h.keys = make([]keyHistory, len(w.plan.keys))
	for i := range h.keys {
		n := w.ring.Replicas()
		h.keys[i] = keyHistory{replicas: n, floors: make([]pair, n+1), replaced: map[uint64]overwritten{}, passed: map[expiryInEra]Time{}}
		k := &w.plan.keys[i]
		lo := slices.Clip(object.AppendRowKey(nil, w.secret, k.slot, k.ref(), nil))
		h.keys[i].span = object.Span{Lo: lo, Hi: append(lo, 0xff)}
	}
}

// of tells the history of a key.
func (h *history) of(key int) (lines []string) {
	for _, t := range h.keys[key].touched {
		lines = append(lines, t.rec.String())
	}
	return slices.Compact(lines)
}

// invoke adds an operation that begins now.
func (w *world) invoke(client int, n *node, commands []command, levels [2]quorum.Choice, multi bool, timeout Time) *record {
	rec := &record{
		id: uint32(len(w.records)), client: client, node: n.index, commands: commands, multi: multi, levels: levels,
		invoked: w.now, timeout: timeout, replicas: w.fewest(), stamps: make([][]object.Stamp, len(commands)),
		written: make([]object.Stamp, len(commands)), texts: make([][]string, len(commands)), ends: make([][]int64, len(commands)), gone: make([][]uint64, len(commands)),
	}
	for i := range commands {
		c := &commands[i]
		if k := &w.plan.keys[c.key]; k.class == classTally {
			*c = k.forTally(*c)
		} else if k.paged {
			*c = forPages(*c)
		}
		if w.clocks != nil && c.verb == verbHExpire && subOf(c)[0] != object.SubHashField {
			c.field = fieldName(0) // the product lets only hash fields expire, so it counts no other elements again when the time goes back
		}
		c.token = uint64(rec.id+1)<<3 | uint64(i)
		rec.write = rec.write || !c.verb.reads()
	}
	w.records = append(w.records, rec)
	for i := range commands {
		k := &w.keys[commands[i].key]
		k.touched = append(k.touched, touch{rec, i})
		rec.before = append(rec.before, w.snapshot(rec, &commands[i]))
	}
	w.trace.line(w.now, n.index, onInvoke, [3]uint64{uint64(rec.id), commands[0].token, uint64(len(commands))}, rec.String)
	return rec
}

// byToken returns whose token it is.
func (h *history) byToken(token uint64) (touch, bool) {
	id, i := token>>3, int(token&7)
	if id == 0 || id > uint64(len(h.records)) || i >= len(h.records[id-1].commands) {
		return touch{}, false
	}
	return touch{h.records[id-1], i}, true
}

// evaluated notes an evaluation: where an operation runs, it tells.
func (w *world) evaluated(o *op) {
	rec, stamp := o.rec, o.results[0].stamp
	w.eras.evaluated(stamp.HLC)
	changed := false
	for i := range o.results {
		res := &o.results[i]
		if !res.applied {
			continue
		}
		changed = true
		w.totals.Verbs[rec.commands[i].verb].Applied++
		rec.gone[i] = append(rec.gone[i], res.gone...)
		if at := max(res.at, res.until); at != 0 {
			rec.ends[i] = append(rec.ends[i], at)
		}
		if rec.commands[i].verb == verbAppend {
			rec.texts[i] = append(rec.texts[i], string(res.saw.text)+string(rec.commands[i].value(false)))
		}
	}
	if !changed || stamp.Node == 0 {
		return
	}
	rec.evaluations = append(rec.evaluations, stamp)
	if key := rec.commands[0].key; w.plan.groupOf(key) != nil {
		rec.tries = append(rec.tries, o.results)
	} else if rec.atomic && w.writeNeed(rec, key) >= w.majority(key) && rec.levels[1].Level.Majority(w.keys[key].replicas) {
		for i := range o.results {
			if o.results[i].applied {
				w.wholes[o.results[i].stamp] = whole{rec, o.results}
			}
		}
	}
	w.checkPlace(rec, stamp)
	for i := range o.results {
		s := o.results[i].stamp
		rec.stamps[i] = append(rec.stamps[i], s)
		if o.drafted() && !o.results[i].applied { // the next command has the same stamp
			continue
		}
		// I7: a stamp is the name of one write. Two evaluations may share one only if they are of the same operation.
		w.totals.Checks[checkUnique]++
		if id, ok := w.owner[s]; ok && id != rec.id {
			w.fail("I7 unique", rec.commands[0].key, "operations #%d and #%d were both stamped %v", id, rec.id, s)
		}
		w.owner[s] = rec.id
	}
}

// checkPlace is I15: an operation that reads before it writes runs on a replica. A fallback only knows its hints, so an APPEND
// there would begin with nothing and win over everything that it has not seen.
func (w *world) checkPlace(rec *record, stamp object.Stamp) {
	if rec.blind() || rec.spans { // a coordinator has the keys on loan from their primaries
		return
	}
	w.totals.Checks[checkPlace]++
	key := rec.commands[0].key
	if n := w.nodeOf(stamp.Node); n == nil || !n.isReplica(key) {
		w.fail("I15 place", key, "it looked and wrote on node %v, which is no replica: %v", stamp.Node, rec)
	}
}

// conclude notes how an operation ended, and checks its answer.
func (w *world) conclude(rec *record, err error, results []result) {
	if err == nil && len(results) < len(rec.commands) {
		w.fail("I12 answers", rec.commands[0].key, "#%d has succeeded without an evaluation", rec.id)
		err = errBroken
	}
	rec.finished, rec.lead, rec.err, rec.results = w.now, w.leadSince(rec.invoked), err, results
	rec.replicas = min(rec.replicas, w.fewest())
	if rec.spans {
		rec.outcome = w.spanOutcome(rec, err)
	} else {
		rec.outcome = w.outcomeOf(rec, err)
	}
	w.checkCalm(rec)
	w.checkUnharmed(rec)
	for key := range w.plan.keys { // while replicas differ in every way
		if c := &rec.commands[0]; c.verb == verbFlush || rec.id%8 == 0 && c.key == key {
			w.compareDigests(key)
		}
	}
	if rec.outcome == succeeded {
		for i := range results {
			if results[i].skipped {
				rec.commands[i].verb = verbNone
			}
		}
	}
	w.trace.line(w.now, rec.node, onAnswer, [3]uint64{uint64(rec.id), uint64(rec.outcome), 0}, rec.String)
	for i := range rec.commands {
		w.totals.Verbs[rec.commands[i].verb].Outcomes[rec.outcome]++
		if err == nil {
			w.trace.mixBytes(results[i].saw.text)
			w.trace.mix(uint64(results[i].saw.number) ^ uint64(results[i].stamp.HLC))
		}
	}
	switch rec.outcome {
	case refused:
		w.checkRefused(rec)
	case succeeded:
		rec.checkOnce(w)
		if w.plan.groupOf(rec.commands[0].key) != nil || w.plan.has(featureLazy) || w.plan.isStrict(rec) {
			return // see checkGroupOrder and checkLinear
		}
		if rec.commands[0].verb == verbFlush {
			w.checkFlushed(rec)
		}
		for i := range rec.commands {
			w.checkAnswer(rec, i)
			if len(w.wholes) > 0 && results[i].looked {
				w.checkTransaction(rec, i)
			}
		}
		w.learn(rec)
	}
}

var errBroken = errors.New("sim: the connection broke")

// leftToPrimary reports whether an error refuses a sweep at a node that is not the primary.
func (r *record) leftToPrimary(err error) bool {
	return r.commands[0].verb.sweeps() && errors.Is(err, request.ErrNotForwardable)
}

// outcomeOf sorts errors. Each must be one that an operation may end with.
func (w *world) outcomeOf(rec *record, err error) outcome {
	var level *quorum.LevelError
	var unavailable *quorum.UnavailableError
	var timeout *request.TimeoutError
	var remote *request.RemoteError
	w.totals.Checks[checkAnswers]++
	switch {
	case err == nil:
		return succeeded
	case errors.As(err, &timeout) && timeout.Progress == request.NotStarted:
		return refused
	case rec.leftToPrimary(err), w.disks != nil && (errors.Is(err, request.ErrDiskFull) || errors.Is(err, object.ErrCorrupt)):
		return refused
	case w.tier != nil && errors.Is(err, object.ErrUnreachable), w.plan.feed.maxBytes > 0 && errors.Is(err, outbox.ErrFull):
		return refused
	case errors.Is(err, errBroken), errors.As(err, &timeout), errors.As(err, &remote):
		return unknown
	case errors.As(err, &unavailable), errors.Is(err, request.ErrOverloaded), errors.Is(err, errFull), errors.Is(err, request.ErrClockCeiling):
		if w.plan.profile == ProfileCalm {
			w.fail("I12 answers", rec.commands[0].key, "nothing is wrong, yet %v", rec)
		}
		return refused
	case errors.As(err, &level):
		if w.possible(rec) {
			w.fail("I12 answers", rec.commands[0].key, "a level that the ring can satisfy: %v", rec)
		}
		return refused
	}
	w.fail("I12 answers", rec.commands[0].key, "an error that no operation may end with: %v", rec)
	return unknown
}

func appendInt(x uint64) []byte { return strconv.AppendUint(nil, x, 10) }
