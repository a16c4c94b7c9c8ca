package lua

import "errors"

// ErrMemory is the reason why a program is stopped that needs more than Limits.Memory.
var ErrMemory = errors.New("lua: memory limit exceeded")

// Limits are what one run may use.
type Limits struct {
	// Memory is the most bytes of live memory; 0 means no limit. A program is stopped before it passes the limit by a sixteenth.
	Memory int
	// Poll is called after every PollSteps steps, and an error stops the program. It may be nil.
	Poll func() error
}

// PollSteps is the number of steps between two calls of Limits.Poll. A step is the work of one instruction, a few nanoseconds.
const PollSteps = 20_000

// bytesPerStep is how many bytes are copied, compared or hashed in the time of one step.
const bytesPerStep = 16

// Meter enforces Limits.
//
// It adds up allocations, and so knows an upper limit of the live memory. Only when that sum passes Limits.Memory does it take a census of
// what the program can still reach.
type Meter struct {
	fuel int // steps until the next poll
	room int // bytes until the next census

	limits   Limits
	ceiling  int  // the estimate at which the next census is due: the estimate is ceiling - room
	pinning  bool // Go code is running, so new memory may be out of the census's sight
	pinned   int  // bytes that the running GoFuncs have charged
	external int
	census   func() int
}

// stop is the value of the panic that ends a program.
type stop struct{ reason error }

func (m *Meter) reset(l Limits) {
	if l.Memory <= 0 {
		l.Memory = 1 << 60
	}
	*m = Meter{fuel: PollSteps, room: min(l.Memory, maxString), limits: l, pinning: true, census: m.census}
	m.ceiling = m.room
}

// Stop ends the program. Guard returns the reason.
func (m *Meter) Stop(reason error) { panic(stop{reason}) }

// Step reports n steps of work.
func (m *Meter) Step(n int) {
	if m.fuel -= n; m.fuel < 0 {
		m.Poll()
	}
}

// StepBytes reports that n bytes are copied, compared or hashed.
func (m *Meter) StepBytes(n int) { m.Step(n / bytesPerStep) }

// Poll calls Limits.Poll now. Call it after work whose cost is unknown.
func (m *Meter) Poll() {
	m.fuel = PollSteps
	if m.limits.Poll == nil {
		return
	}
	if err := m.limits.Poll(); err != nil {
		m.Stop(err)
	}
}

// Charge reports that n bytes are about to be allocated and filled. A negative n is taken for an overflow, and stops the program.
func (m *Meter) Charge(n int) {
	m.reserve(n)
	if m.pinning {
		m.pinned += n
	}
	m.Step(1 + n/bytesPerStep)
}

// Release reports that the running GoFunc no longer refers to n bytes that it has charged. They still count if the program can reach them.
func (m *Meter) Release(n int) { m.pinned = max(m.pinned-n, 0) }

// Mark is a point in the charges of the running GoFunc.
type Mark int

// Mark returns the present point, for ReleaseSince.
func (m *Meter) Mark() Mark { return Mark(m.pinned) }

// ReleaseSince is Release for all that the running GoFunc has charged since the mark.
func (m *Meter) ReleaseSince(mark Mark) { m.pinned = min(m.pinned, int(mark)) }

// SetExternal reports how many bytes the host now holds for the program, such as its pending writes.
func (m *Meter) SetExternal(n int) {
	if n > m.external {
		m.reserve(n - m.external)
	}
	m.external = n
}

// Estimate returns an upper limit of the live memory in bytes.
func (m *Meter) Estimate() int { return m.ceiling - m.room }

// Collect takes a census, which makes Estimate exact.
func (m *Meter) Collect() { m.recount(0) }

func (m *Meter) reserve(n int) {
	if uint(n) > uint(m.room) {
		m.recount(n)
	}
	m.room -= n
}

// recount makes room for n bytes, or stops the program.
func (m *Meter) recount(n int) {
	limit := m.limits.Memory
	if n < 0 || n > min(limit, maxString) {
		m.Stop(ErrMemory)
	}
	live := m.census() + m.pinned + m.external
	if live+n > limit {
		m.Stop(ErrMemory)
	}
	// A program that stays just below the limit must not pay for a census at every allocation.
	m.room = min(max(limit-live, n+limit/16), maxString)
	m.ceiling = live + m.room
}
