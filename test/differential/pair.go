package differential

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// Pair is two servers that should answer alike.
type Pair struct {
	Port         Port
	Redis, Rondo string // addresses
	Whole        string // of RingDefault: a forwarding port, where FLUSHALL covers all slots
	Timeout      time.Duration
	Excused      map[string]int // replies by reason
	Scripted     bool           // rare reasons count too
	Extra        []Reason       // reasons that hold only for this version of Redis
}

// Difference is where a script stops having equal replies.
type Difference struct {
	Index        int // of the step
	Step         Step
	Queued       []string // the command of a transaction or script whose reply differs; Redis and Rondo are its replies then
	Redis, Rondo string
}

// signature tells differences of one kind from another.
func (d *Difference) signature() string {
	name := commandName(d.Step.command())
	if len(d.Queued) > 0 {
		name += ">" + commandName(d.Queued)
	}
	return name
}

// answer is what came back for one step: a reply, or the reason why none did.
type answer struct {
	raw []byte
	err error
}

// side is one server's connections during a run.
type side struct {
	addr    string
	whole   string // see Pair.Whole
	timeout time.Duration
	conns   []*harness.Conn
}

// run is the state of Pair.Run.
type run struct {
	pair         *Pair
	redis, rondo side
	queued       [][][]string // by connection: the commands of an open transaction
	watching     []bool       // by connection
	overflowed   []bool       // by connection: see Exchange
	skipped      bool         // see Exchange.Skipped
	parted       bool         // the databases differ now, for a reason
}

// Run plays a script on both servers, with empty databases and conns new
// connections, and returns the first difference, nil when there is none, and
// how many steps were played: it ends where a reason says that the databases
// differ from there on. An error means that a server could not be used at all.
func (p *Pair) Run(steps []Step, conns int) (d *Difference, played int, err error) {
	r := &run{
		pair:   p,
		redis:  side{addr: p.Redis, timeout: p.Timeout},
		rondo:  side{addr: p.Rondo, whole: p.Whole, timeout: p.Timeout},
		queued: make([][][]string, conns), watching: make([]bool, conns), overflowed: make([]bool, conns),
	}
	defer r.redis.close()
	defer r.rondo.close()
	for _, s := range []*side{&r.redis, &r.rondo} {
		if err := s.open(conns); err != nil {
			return nil, 0, err
		}
	}
	for _, batch := range batches(steps) {
		if d, err = r.batch(batch); err != nil {
			return nil, played, err
		}
		if d != nil {
			d.Index += played
		}
		if played += len(batch); d != nil || r.parted {
			break
		}
	}
	return d, played, nil
}

func (s *side) open(conns int) error {
	control, err := harness.Connect(cmp.Or(s.whole, s.addr))
	if err != nil {
		return err
	}
	defer func() { _ = control.Close() }() // nothing is left to lose
	for _, cmd := range [][]string{{"FLUSHALL"}, {"SLOWLOG", "RESET"}} {
		if err := prepare(control, cmd); err != nil {
			return fmt.Errorf("%s on %s: %w", cmd[0], s.addr, err)
		}
	}
	s.conns = make([]*harness.Conn, conns)
	for i := range s.conns {
		if err := s.reopen(i); err != nil {
			return err
		}
	}
	return nil
}

// prepare sends a command that comes before the comparison. On a busy machine the nodes of a new cluster can take each other for down
// for a moment, so it repeats the command after TIMEOUT.
func prepare(c *harness.Conn, cmd []string) error {
	for tries := 1; ; tries++ {
		if err := c.Send(harness.AppendCommand(nil, cmd...)); err != nil {
			return err
		}
		switch reply, err := c.Receive(); {
		case err != nil || bytes.Equal(reply, []byte("+OK\r\n")):
			return err
		case tries == 5 || !bytes.HasPrefix(reply, []byte("-TIMEOUT ")):
			return fmt.Errorf("reply %q", reply)
		}
	}
}

func (s *side) reopen(i int) error {
	if s.conns[i] != nil {
		_ = s.conns[i].Close() // the server closed it already
	}
	c, err := harness.Connect(s.addr)
	if err != nil {
		return err
	}
	c.Timeout = s.timeout
	s.conns[i] = c
	if s.whole != "" {
		return prepare(c, []string{"READONLY"}) // else MOVED may send the client to a key's primary
	}
	return nil
}

func (s *side) close() {
	for _, c := range s.conns {
		if c != nil {
			_ = c.Close() // nothing is left to lose
		}
	}
}

// play sends a batch as one pipeline and reads its replies up to the first
// that does not come.
func (s *side) play(batch []Step) []answer {
	c := s.conns[batch[0].Conn]
	if batch[0].Scan {
		return []answer{s.scan(c, batch[0])}
	}
	var raw []byte
	for _, step := range batch {
		raw = step.bytes(raw)
	}
	sent := make(chan error, 1)
	go func() { sent <- c.Send(raw) }()
	out := make([]answer, 0, len(batch))
	for range batch {
		reply, err := c.Receive()
		out = append(out, answer{reply, err})
		if err != nil {
			_ = c.Close() // so that a Send that waits ends
			break
		}
	}
	<-sent // its error shows in what was received
	return out
}

// scan iterates to the end and answers the sorted set of what it saw.
func (s *side) scan(c *harness.Conn, step Step) answer {
	const enough = 100_000
	seen := map[string]bool{}
	cursor, size := "0", 1
	if name := step.name(); name == "HSCAN" || name == "ZSCAN" {
		size = 2 // an element and its value
	}
	for range enough {
		if err := c.Send(harness.AppendCommand(nil, step.page(cursor)...)); err != nil {
			return answer{err: err}
		}
		raw, err := c.Receive()
		if err != nil {
			return answer{raw, err}
		}
		page, err := Parse(raw)
		if err != nil || len(page.Elems) != 2 {
			return answer{raw, err} // an error reply, or QUEUED
		}
		for one := range slices.Chunk(page.Elems[1].Elems, size) {
			seen[Reply{Mark: '*', Elems: one}.key()] = true
		}
		if cursor = page.Elems[0].Text; cursor == "0" {
			names := make([]string, 0, len(seen))
			for name := range seen {
				names = append(names, name)
			}
			slices.Sort(names)
			return answer{raw: fmt.Appendf(nil, "+scan of %d: %s\r\n", len(names), strings.Join(names, " "))}
		}
	}
	return answer{err: errors.New("the iteration does not end")}
}

// batch plays a batch on both servers at once and compares.
func (r *run) batch(batch []Step) (*Difference, error) {
	theirs := make(chan []answer, 1)
	go func() { theirs <- r.redis.play(batch) }()
	ours := r.rondo.play(batch)
	redis := <-theirs
	conn := batch[0].Conn
	for i, step := range batch {
		a, b := redis[i], ours[i]
		if a.err != nil && isClosed(a.err) && b.err != nil && isClosed(b.err) {
			r.queued[conn], r.watching[conn] = nil, false
			return nil, errors.Join(r.redis.reopen(conn), r.rondo.reopen(conn))
		}
		if a.err != nil || b.err != nil {
			return &Difference{Index: i, Step: step, Redis: a.String(), Rondo: b.String()}, nil
		}
		if d := r.compare(step, a.raw, b.raw); d != nil {
			d.Index = i
			return d, nil
		}
		if r.parted {
			break
		}
	}
	return nil, nil
}

// compare compares the replies to one step and follows the transaction of its
// connection.
func (r *run) compare(step Step, redis, rondo []byte) *Difference {
	r.skipped = r.skipped || maySkipEntries(step.command())
	if bytes.Equal(redis, rondo) {
		r.follow(step, redis)
		return nil
	}
	defer r.follow(step, redis)
	args, queue := step.command(), r.queued[step.Conn]
	d := &Difference{Step: step, Redis: string(redis), Rondo: string(rondo)}
	a, err := Parse(redis)
	if err != nil {
		return d
	}
	b, err := Parse(rondo)
	if err != nil {
		return d
	}
	if step.name() == "EXEC" && a.isArray() && b.isArray() && len(a.Elems) == len(queue) && len(b.Elems) == len(queue) {
		switching := slices.ContainsFunc(queue, func(args []string) bool { return strings.EqualFold(args[0], "HELLO") })
		for i := range queue {
			e := newExchange(r.pair.Port, queue[i], a.Elems[i], b.Elems[i])
			e.Switching = switching
			if odd := r.unlike(e); odd != nil {
				return d.within(odd)
			}
		}
		return nil
	}
	e := newExchange(r.pair.Port, args, a, b)
	e.Watching, e.Overflowed = r.watching[step.Conn], r.overflowed[step.Conn]
	switch odd := r.unlike(e); {
	case odd == nil:
		return nil
	case scriptCalls(args) != nil:
		return d.within(odd)
	}
	return d
}

// within narrows a difference to one command of a transaction or script.
func (d *Difference) within(e *Exchange) *Difference {
	d.Queued, d.Redis, d.Rondo = e.Args, e.Redis.key(), e.Rondo.key()
	return d
}

// unlike returns the exchange if its replies differ without an excuse, else nil. A script that runs a list of commands is compared
// command by command.
func (r *run) unlike(e Exchange) *Exchange {
	calls := scriptCalls(e.Args)
	if n := len(calls); n == 0 || len(e.Redis.Elems) != n || len(e.Rondo.Elems) != n {
		if r.alike(e) {
			return nil
		}
		return &e
	}
	for i, args := range calls {
		if odd := r.unlike(newExchange(e.Port, args, e.Redis.Elems[i], e.Rondo.Elems[i])); odd != nil {
			return odd
		}
	}
	return nil
}

// follow notes what Redis's reply to a step made of its connection.
func (r *run) follow(step Step, redis []byte) {
	conn, name := step.Conn, step.name()
	switch {
	case bytes.Equal(redis, []byte("+QUEUED\r\n")):
		r.queued[conn] = append(r.queued[conn], step.command())
	case name == "WATCH" && redis[0] == '+':
		r.watching[conn], r.overflowed[conn] = true, r.overflowed[conn] && r.watching[conn]
	case name == "BITFIELD" && (bytes.Contains(redis, []byte("\n$-1\r\n")) || bytes.Contains(redis, []byte("\n_\r\n"))):
		copy(r.overflowed, r.watching)
	case name == "EXEC" && !bytes.HasPrefix(redis, []byte("-ERR EXEC without MULTI")), redis[0] == '+' && (name == "MULTI" || name == "DISCARD" || name == "RESET"):
		r.queued[conn] = nil
		r.watching[conn] = r.watching[conn] && name == "MULTI"
	}
}

// alike says whether two replies to a command are equal or excused.
func (r *run) alike(e Exchange) bool {
	if e.Redis.key() == e.Rondo.key() {
		return true
	}
	if strings.Contains(e.Rondo.key(), "CROSSSLOT") {
		return false // no reason excuses it
	}
	e.Skipped = r.skipped
	for _, reason := range append(reasons(), r.pair.Extra...) {
		if (!reason.Rare || r.pair.Scripted) && reason.Match(e) {
			r.pair.Excused[reason.Name]++
			lost := e.Redis.isError() != e.Rondo.isError() && (e.Redis.isQueued() || e.Rondo.isQueued()) // one transaction
			r.parted = r.parted || lost || reason.Parts && !(e.Redis.isError() && e.Rondo.isError())
			return true
		}
	}
	return false
}

func (a answer) String() string {
	if a.err != nil {
		return fmt.Sprintf("%s<no reply: %v>", a.raw, a.err)
	}
	return string(a.raw)
}
