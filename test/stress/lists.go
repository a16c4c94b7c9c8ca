package stress

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
)

// Once is a workload of a counter and a list in one slot. No write may get lost or run twice. Any workers may share its steps.
type Once struct {
	counter ledger.Counter
	list    ledger.Items

	mu          sync.Mutex
	popped      []int
	unknownPops int
}

const onceWorkload = "once"

// NewOnce returns a workload whose keys begin with a hash tag. Its audit empties the list.
func NewOnce(l *Load, tag string) *Once {
	o := &Once{counter: ledger.Counter{Key: tag + "counter"}, list: ledger.Items{Key: tag + "list"}}
	l.OnAudit(func() {
		l.Report(onceWorkload, l.Insist("", func(w *Worker) error {
			o.Increment(w) // shows whether the last increment ran twice
			for !w.Failed && !o.note(w.Do("RPOP", o.list.Key)).Null() {
				continue
			}
			return harness.Unless(!w.Failed, "%s cannot be emptied", o.list.Key)
		}))
		l.Report(onceWorkload, o.list.Judge(o.popped, ledger.Slack{Missing: o.unknownPops}))
	})
	return o
}

// Increment is a step with INCR.
func (o *Once) Increment(w *Worker) { w.Report(onceWorkload, Increment(w, &o.counter)) }

// Push is a step with LPUSH.
func (o *Once) Push(w *Worker) {
	item := o.list.Send()
	o.list.End(item, w.Do("LPUSH", o.list.Key, strconv.Itoa(item)).Outcome)
}

// Pop is a step with BRPOP.
func (o *Once) Pop(w *Worker) { o.note(w.Do("BRPOP", o.list.Key, "0.1")) }

func (o *Once) note(pop Reply) Reply {
	o.mu.Lock()
	defer o.mu.Unlock()
	if pop.Outcome.Unknown() {
		o.unknownPops++
	} else if pop.OK() && !pop.Null() {
		o.popped = append(o.popped, pop.Number())
	}
	return pop
}

// Queue is a workload of jobs. A job can be done twice, but none may get lost.
//
//	           RPUSH           BLMOVE                     LREM
//	producer ────────> {jobs} ────────> {jobs}:consumer7 ──────> done
//
// After an error, a producer sends its job again, and a consumer first does the jobs in its own list.
type Queue struct {
	jobs      ledger.Items
	consumers []*consumer
	load      *Load

	mu    sync.Mutex
	done  []int
	waits Tally
}

// QueueKey is the list of the jobs that wait.
const QueueKey = "{jobs}"

const queueWorkload = "queue"

// NewQueue returns an empty queue. Its audit does the jobs that are left, after which all lists must be empty.
func NewQueue(l *Load) *Queue {
	q := &Queue{jobs: ledger.Items{Key: QueueKey}, load: l}
	l.OnAudit(func() {
		for _, c := range q.consumers {
			l.Report(queueWorkload, l.Insist("", c.drain))
		}
		l.Report(queueWorkload, q.jobs.Judge(q.done, ledger.Slack{Repeats: true}))
	})
	return q
}

// Producer returns the step of a new producer. A job has its number and the time of its first push.
func (q *Queue) Producer() func(*Worker) {
	number, job := 0, ""
	return func(w *Worker) {
		if job == "" {
			number = q.jobs.Send()
			job = fmt.Sprintf("%d@%d", number, q.load.Elapsed())
		}
		if w.Do("RPUSH", QueueKey, job).OK() {
			q.jobs.End(number, ledger.OK)
			job = ""
		}
	}
}

// Consumer returns the step of a new consumer. If it blocks, it waits up to a second for a job.
func (q *Queue) Consumer(blocks bool) func(*Worker) {
	c := &consumer{queue: q, own: fmt.Sprint(QueueKey, ":consumer", len(q.consumers))}
	q.consumers = append(q.consumers, c)
	return func(w *Worker) {
		if c.unsure {
			c.resume(w)
		} else {
			c.take(w, blocks)
		}
		c.unsure = w.Failed
	}
}

// TakeWaits returns the times from push to pop of the jobs that were done since its last call.
func (q *Queue) TakeWaits() (waits Tally) {
	q.mu.Lock()
	defer q.mu.Unlock()
	waits, q.waits = q.waits, Tally{}
	return waits
}

type consumer struct {
	queue  *Queue
	own    string // the list of the jobs that it has taken and not done
	unsure bool   // whether that list is empty
}

// take reports whether it got a job.
func (c *consumer) take(w *Worker, block bool) bool {
	command := []string{"LMOVE", QueueKey, c.own, "LEFT", "RIGHT"}
	if block {
		command = []string{"BLMOVE", QueueKey, c.own, "LEFT", "RIGHT", "1"}
	}
	return c.do(w, w.Do(command...).Value())
}

func (c *consumer) resume(w *Worker) {
	for c.do(w, w.Do("LINDEX", c.own, "0").Value()) {
		continue
	}
}

// do reports whether there was a job, and it is now done and removed.
func (c *consumer) do(w *Worker, job string) bool {
	if job == "" {
		return false
	}
	q, number, pushed := c.queue, -1, time.Duration(0)
	_, err := fmt.Sscanf(job, "%d@%d", &number, &pushed)
	w.Report(queueWorkload, err)
	q.mu.Lock()
	q.done = append(q.done, number)
	q.waits.record(Reply{}, q.load.Elapsed()-pushed)
	q.mu.Unlock()
	return w.Do("LREM", c.own, "-1", job).Number() == 1
}

func (c *consumer) drain(w *Worker) error {
	for c.take(w, false) {
		continue
	}
	c.resume(w)
	waiting, own := w.Do("LLEN", QueueKey), w.Do("LLEN", c.own)
	return harness.Unless(waiting.Number() == 0 && own.Number() == 0, "the lengths of %s and %s are %s and %s", QueueKey, c.own, waiting, own)
}
