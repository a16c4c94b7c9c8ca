package feed

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/streamcmd"
)

// Settings say where the events go.
type Settings struct {
	DB         uint8
	Streams    int
	KeepMillis int64
	MaxBytes   int64 // of all streams together; 0: no limit
}

// Host is the node of a Sink. Its methods may block.
type Host interface {
	// Settings returns the settings in force; nil while the feed is off.
	Settings() *Settings
	// Run runs the requests at once, and sets their Err. Each has its Op, Slot, Write, Atomic and levels.
	Run(requests []*request.Request)
	// Pause waits before a failed append is repeated. It returns false if the node is stopping.
	Pause(reason error) bool
	Now() object.HLC
}

// Sink is the outbox.Sink of the feed. It discards the records while the feed is off.
type Sink struct {
	Host   Host
	Layout command.Layout
}

const (
	// An append ends after so many entries or bytes, because it locks its partition meanwhile.
	appendEntries, appendBytes = 1000, 192 << 10
	// readWindow is how many confirming reads run at once.
	readWindow = 128
)

// Deliver implements outbox.Sink. It repeats only the appends that have failed, so one unreachable stream causes no duplicates in the others.
func (s Sink) Deliver(records []outbox.Record) error {
	settings := s.Host.Settings()
	if settings == nil {
		return nil
	}
	streams, err := entriesOf(records, s.Layout, settings.Streams)
	if err != nil {
		return err
	}
	return s.appendAll(settings, streams, 0)
}

// Reset appends a reset entry to each stream, unless the stream has just got one that is later than gap. gap has the time at which the gap
// ended, and the node. Like Deliver, it returns nil while the feed is off.
func (s Sink) Reset(gap outbox.ID) error {
	settings := s.Host.Settings()
	if settings == nil {
		return nil
	}
	streams := make([][]entry, settings.Streams)
	for n := range streams {
		streams[n] = []entry{resetEntry(settings.DB, n, gap)}
	}
	return s.appendAll(settings, streams, uint64(gap.HLC.UnixMilli()))
}

// appendAll appends the entries of each stream. resetAfter is that of streamcmd.FeedOptions.
func (s Sink) appendAll(settings *Settings, streams [][]entry, resetAfter uint64) error {
	for ; settings != nil && slices.ContainsFunc(streams, func(es []entry) bool { return len(es) > 0 }); settings = s.Host.Settings() {
		if err := s.appendSome(settings, streams, resetAfter); err != nil && !s.Host.Pause(err) {
			return err
		}
	}
	return nil
}

// appendSome appends the first entries of each stream, and removes the stored entries from streams.
func (s Sink) appendSome(settings *Settings, streams [][]entry, resetAfter uint64) (failure error) {
	var requests, trims []*request.Request
	var numbers []int
	for n, entries := range streams {
		if len(entries) > 0 {
			requests, numbers = append(requests, s.appending(settings, n, entries[:fitting(entries)], resetAfter)), append(numbers, n)
		}
	}
	s.Host.Run(requests)
	for i, n := range numbers {
		err := requests[i].Err
		if refusal(err) { // a full disk takes the trim alone, which may be all that can free it
			trims = append(trims, s.appending(settings, n, nil, 0))
		}
		if err == nil {
			err = requests[i].Op.(*operation).err
		}
		if err != nil {
			failure = fmt.Errorf("append to %s: %w", StreamName(n), err)
			continue
		}
		streams[n] = streams[n][fitting(streams[n]):]
	}
	s.Host.Run(trims)
	return failure
}

// appending returns the request that appends entries to stream n, and trims it.
func (s Sink) appending(settings *Settings, n int, entries []entry, resetAfter uint64) *request.Request {
	oldest, level := uint64(max(s.Host.Now().UnixMilli()-settings.KeepMillis, 0)), quorum.Choice{Level: quorum.Quorum}
	key := object.KeyRef{DB: settings.DB, Name: StreamName(n)}
	op := streamcmd.NewFeedAppend(key, oldest, entries)
	op.SetOptions(streamcmd.FeedOptions{MaxBytes: uint64(settings.MaxBytes) / uint64(settings.Streams), ResetAfter: resetAfter})
	return &request.Request{Op: &operation{op: op}, Slot: s.Layout.Slot(key), Write: true, Atomic: true, ReadLevel: level, WriteLevel: level}
}

// refusal reports whether an operation has failed although its replicas answer.
func refusal(err error) bool {
	return err != nil && !errors.As(err, new(*request.TimeoutError)) && !errors.As(err, new(*quorum.UnavailableError))
}

// fitting returns how many of the first entries make one append.
func fitting(entries []entry) (n int) {
	for size := 0; n < min(len(entries), appendEntries) && size < appendBytes; n++ {
		for _, field := range entries[n] {
			size += len(field)
		}
	}
	return n
}

// Confirm implements outbox.Sink. A read writes back whatever it finds on too few replicas. It asks all replicas if it can, because any
// of them may be the only replica with the write.
func (s Sink) Confirm(records []outbox.Record) (waits []bool) {
	if len(records) == 0 || s.Host.Settings() == nil {
		return nil
	}
	waits = make([]bool, len(records))
	for some := range slices.Chunk(s.subjectsOf(records), readWindow) {
		for _, failed := range s.read(s.read(some, quorum.All), quorum.Quorum) {
			for _, i := range failed.records {
				waits[i] = true
			}
		}
	}
	return waits
}

// subject is a key, and the indexes of the records that have its events.
type subject struct {
	key     object.KeyRef
	records []int
}

func (s Sink) subjectsOf(records []outbox.Record) (subjects []subject) {
	index := make(map[string]int)
	var events []outbox.Event
	for i := range records {
		events, _ = outbox.ParseEvents(events[:0], records[i].Payload) // Deliver reports the error
		for _, e := range events {
			if first, last, flush := e.Flushed(); flush { // each read compares the tombstone of its database
				e.Key.Name = nameIn(first, last)
			}
			name := string([]byte{e.Key.DB}) + string(e.Key.Name)
			at, known := index[name]
			if !known {
				at, index[name], subjects = len(subjects), len(subjects), append(subjects, subject{key: e.Key})
			}
			subjects[at].records = append(subjects[at].records, i)
		}
	}
	return subjects
}

// nameIn returns the name of a key in a range of slots.
func nameIn(first, last object.Slot) (name []byte) {
	for n := int64(0); ; n++ {
		name = strconv.AppendInt(name[:0], n, 10)
		if slot := command.Slot(name); first <= slot && slot <= last {
			return name
		}
	}
}

// read reads the versions of some keys, which cover all their elements. It returns the keys that are worth another try.
func (s Sink) read(subjects []subject, level quorum.Level) (failed []subject) {
	requests := make([]*request.Request, len(subjects))
	for i, k := range subjects {
		op := &operation{op: command.NewWatch([]object.KeyRef{k.key})}
		requests[i] = &request.Request{Op: op, Slot: s.Layout.Slot(k.key), ReadLevel: quorum.Choice{Level: level}}
	}
	s.Host.Run(requests)
	for i, r := range requests {
		if r.Err != nil && !errors.Is(r.Err, object.ErrCorrupt) {
			failed = append(failed, subjects[i])
		}
	}
	return failed
}

// operation is the request.Op of a command without a client.
type operation struct {
	op interface {
		command.Op
		AppendBody([]byte) []byte
	}
	err error // of the reply
}

func (o *operation) Reads() object.ReadSet        { return o.op.Reads() }
func (o *operation) Needs() request.Needs         { return request.Needs{Forward: o, Compound: o} }
func (*operation) Outcome() request.Outcome       { return request.Outcome{} }
func (o *operation) IsCompound() bool             { return command.Compound(o.op) }
func (o *operation) AppendBody(dst []byte) []byte { return o.op.AppendBody(dst) }
func (*operation) AppendReply(dst []byte) []byte  { return dst }

func (o *operation) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	o.setReply(o.op.Eval(in, v, m), nil)
}

func (o *operation) TakeReply(reply []byte) { o.setReply(resp.ParseCompact(reply)) }

func (o *operation) setReply(reply resp.Value, err error) {
	if o.err = err; err == nil && reply.IsError() {
		o.err = errors.New(reply.Str)
	}
}
