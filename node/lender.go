package node

import (
	"math"
	"sync"
	"time"

	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/rowcache"
	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/internal/stdx"
)

// lendEvery is how often the resident memory is checked, beside the check after each garbage collection.
const lendEvery = 100 * time.Millisecond

// loan is memory that the row cache has borrowed, as rowcache.Loan.
type loan interface {
	Grow() bool
	Shrink() bool
	Bytes() int64
}

// Lender lends the unused part of memory.limit to the row cache. The limit is divided for the worst case of each part, and few loads need all parts
// at once. A nil Lender lends nothing.
type Lender struct {
	most     int64 // by which the row cache is smaller than cache.rows
	indexes  indexMemory
	step     int64
	ceiling  int64        // resident bytes above which memory is taken back
	resident func() int64 // 0: unknown
	changed  func()       // called under mu after the loan has changed, and after a garbage collection

	mu    sync.Mutex
	loan  loan // nil: no store is open
	pause int  // ticks until the loan may grow again
}

// pauseTicks keeps a load that needs memory in bursts from evicting rows again and again.
const pauseTicks = int(10 * time.Second / lendEvery)

// newLender puts the ceiling below the point at which the Go runtime meets its limit. So the cache shrinks before garbage collections become frequent.
func newLender(limit, most int64, resident func() int64, changed func()) *Lender {
	step := min(max(limit/limitSteps>>21<<21, 2<<20), 32<<20) // in huge pages
	return &Lender{most: most, step: step, ceiling: sizing.Usable(limit) - 2*limit/limitSteps, resident: resident, changed: changed}
}

// configure sets the options of a store that depend on the loan.
func (l *Lender) configure(o *engine.Options) {
	o.Lend = l.lend
	if l != nil {
		o.MoreIndexBytes, o.LentRowBytes = l.indexes.bytes, l.indexes.ofRows
	}
}

// lend is engine.Options.Lend.
func (l *Lender) lend(c *rowcache.Cache) (end func()) {
	if l == nil || l.most < l.step {
		return func() {}
	}
	return l.start(rowcache.NewLoan(c, l.step))
}

// start adjusts a loan until stop is called, which takes all memory back.
func (l *Lender) start(to loan) (stop func()) {
	l.replace(to)
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-stdx.Tick(lendEvery):
				l.tick()
			}
		}
	})
	return func() {
		close(done)
		running.Wait()
		l.replace(nil)
	}
}

func (l *Lender) replace(next loan) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.takeBackLocked(math.MaxInt64)
	l.loan, l.pause = next, 0
}

func (l *Lender) tick() {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch resident := l.resident(); {
	case resident > l.ceiling:
		l.takeBackLocked(resident - l.ceiling)
	case l.pause > 0:
		l.pause--
	case resident > 0 && resident+2*l.step <= l.ceiling && l.loan.Bytes()+l.step <= l.most:
		if grown := l.loan.Grow(); grown {
			l.changed()
		}
	}
}

// collected is called after each garbage collection. A heap that grows fast is noticed here first.
func (l *Lender) collected() {
	l.makeRoom(0)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changed()
}

// makeRoom takes back enough memory for the process to grow by some bytes, as far as the loan goes.
func (l *Lender) makeRoom(bytes int64) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.loan != nil {
		l.takeBackLocked(l.resident() + bytes - l.ceiling)
	}
}

func (l *Lender) takeBackLocked(bytes int64) {
	if bytes <= 0 || l.loan == nil {
		return
	}
	l.pause = pauseTicks
	if l.loan.Bytes() == 0 {
		return
	}
	for bytes > 0 && l.loan.Shrink() {
		bytes -= l.step
	}
	l.changed()
}
