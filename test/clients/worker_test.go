//go:build blackbox

package clients

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// keyChoice says which keys a client uses.
type keyChoice string

const (
	freshKeys keyChoice = "fresh" // a new key for each pipeline, in many slots
	hotKeys   keyChoice = "hot"   // two keys on each primary
)

// loadClient is one client of a library under load.
type loadClient struct {
	driver
	library library
	keys    keyChoice
	ledger  Ledger
	workers []*worker
}

// String is also the prefix of the client's keys.
func (c *loadClient) String() string { return fmt.Sprintf("%s, %s keys", c.library.name, c.keys) }

// worker sends one pipeline at a time, on each of its hash tags in turn.
//
// A pause lasts from the start of a pipeline until a pipeline on the same slot succeeds. To see its end, the worker gives every second
// turn to that slot. The other turns go on, as an application's other requests would.
type worker struct {
	client *loadClient
	tags   []string
	phase  func() string
	served atomic.Int64 // counts successes, except on other slots during a pause

	sent       map[string][]Pipeline // by key
	pausedTag  string                // empty outside a pause
	pauseBegan time.Time
}

func (w *worker) run(ctx context.Context, interval time.Duration) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for number, next := 0, 0; ctx.Err() == nil; number++ {
		tag := w.pausedTag
		if tag == "" || number%2 == 0 {
			tag = w.tags[next%len(w.tags)]
			next++
		}
		w.send(ctx, tag, number)
		<-tick.C
	}
}

func (w *worker) send(ctx context.Context, tag string, number int) {
	p := Pipeline{Key: fmt.Sprintf("%s:%s", w.client, tag), Number: number, Fresh: w.client.keys == freshKeys}
	if p.Fresh {
		p.Key += fmt.Sprint(number)
	}
	if w.pausedTag == "" {
		w.pausedTag, w.pauseBegan = tag, time.Now()
	}
	replies, err := w.client.run(ctx, p.Commands())
	r := Report{Calls: 1, Pause: time.Since(w.pauseBegan)}
	switch {
	case err == nil:
		p.Replies = replies
		if tag == w.pausedTag {
			w.pausedTag = ""
			w.served.Add(1)
		}
	case ctx.Err() == nil:
		r.Errors = map[string]int{err.Error(): 1}
	}
	p.Phase = w.phase()
	w.client.ledger.Note(p.Phase, r)
	w.sent[p.Key] = append(w.sent[p.Key], p)
}
