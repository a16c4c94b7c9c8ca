package whole

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondokv/rondo/test/ledger"
)

const (
	jobsKey    = "jobs"
	jobWorkers = 2
	// popSeconds is the timeout of the workers' BLPOP. After popsEnd, each pop in a healthy cluster has returned.
	popSeconds, popsEnd = 1, 1200 * time.Millisecond
)

// Jobs is a workload of one queue, with a producer and workers in BLPOP. It checks that no job is lost, and that none is delivered twice.
func Jobs(l *Load) {
	q := &jobQueue{load: l, jobs: ledger.Items{Key: jobsKey}}
	l.Repeat("producer", 250*time.Millisecond, q.produce)
	for worker := range jobWorkers {
		l.Repeat(fmt.Sprint("worker", worker), 100*time.Millisecond, func(c *Client) ledger.Outcome { return q.work(c, worker) })
	}
	l.Repeat("inspector", time.Second, q.inspect)
	l.AtEnd(func(c *Client) {
		queued, _ := redis.Ints(c.Must("LRANGE", jobsKey, 0, -1), nil)
		delivered, doubtful := q.pops(time.Now())
		l.Check(q.jobs.Judge(append(delivered, queued...), ledger.Slack{Missing: doubtful}))
	})
}

type jobQueue struct {
	load *Load
	jobs ledger.Items

	mu        sync.Mutex
	delivered []int
	unknown   int                   // pops with an unknown outcome
	popping   [jobWorkers]time.Time // when each worker's pop began; zero between pops
}

func (q *jobQueue) produce(c *Client) ledger.Outcome {
	job := q.jobs.Send()
	_, outcome := c.Do("RPUSH", jobsKey, job)
	q.jobs.End(job, outcome)
	return outcome
}

func (q *jobQueue) work(c *Client, worker int) ledger.Outcome {
	q.mu.Lock()
	q.popping[worker] = time.Now()
	q.mu.Unlock()
	reply, outcome := c.Do("BLPOP", jobsKey, popSeconds)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.popping[worker] = time.Time{}
	if outcome.Unknown() {
		q.unknown++
	} else if pair, ok := reply.([]any); ok {
		q.delivered = append(q.delivered, Number(pair[1]))
		q.load.Check(q.jobs.Judge(q.delivered, ledger.Slack{Missing: math.MaxInt}))
	}
	return outcome
}

// pops returns the delivered jobs, and how many further jobs the pops before a time may have taken.
func (q *jobQueue) pops(before time.Time) (delivered []int, doubtful int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, began := range q.popping {
		if !began.IsZero() && !began.After(before) {
			doubtful++
		}
	}
	return slices.Clone(q.delivered), doubtful + q.unknown
}

// inspect checks that each acknowledged job is in the queue, or reaches a worker soon.
func (q *jobQueue) inspect(c *Client) ledger.Outcome {
	acknowledged := q.jobs.Missing(nil)
	reply, outcome := c.Do("LRANGE", jobsKey, 0, -1)
	read := time.Now()
	if outcome != ledger.OK || !q.load.Sleep(popsEnd) {
		return outcome
	}
	queued, _ := redis.Ints(reply, nil)
	delivered, doubtful := q.pops(read)
	lost := slices.DeleteFunc(acknowledged, func(job int) bool { return slices.Contains(queued, job) || slices.Contains(delivered, job) })
	if len(lost) > doubtful {
		q.load.Failf("the jobs %v are lost, and only %d pops have an unknown outcome", lost, doubtful)
	}
	return outcome
}
