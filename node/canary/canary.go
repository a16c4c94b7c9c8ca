package canary

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	roundPause = time.Second
	roundKeys  = 8
	badRounds  = 3               // in a row make a node unable
	lease      = 5 * time.Minute // the reads go on for so long after the last Check
)

// Canary judges a node by its test reads. Its methods may be called concurrently.
type Canary struct {
	read   func(level quorum.Level, keys int) []error
	ctx    context.Context
	cancel context.CancelFunc
	done   sync.WaitGroup

	mu     sync.Mutex
	levels map[quorum.Level]*verdict // each has a goroutine
}

type verdict struct {
	asked time.Time
	err   error
}

// New returns an idle Canary. read reads up to so many keys, and returns the result for each. It may block.
func New(read func(level quorum.Level, keys int) []error) *Canary {
	c := &Canary{read: read, levels: map[quorum.Level]*verdict{}}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Check returns why the node cannot read at a level, or nil. It never waits: the first call begins the reads, and returns nil.
func (c *Canary) Check(level quorum.Level) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.ctx.Err(); err != nil {
		return err
	}
	v := c.levels[level]
	if v == nil {
		v = new(verdict)
		c.levels[level] = v
		c.done.Go(func() { c.run(level) })
	}
	v.asked = time.Now()
	return v.err
}

// Close ends the reads, and waits for the running round.
func (c *Canary) Close() {
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.done.Wait()
}

func (c *Canary) run(level quorum.Level) {
	var s streak
	for c.publish(level, s.err()) && stdx.Sleep(c.ctx, roundPause) == nil {
		keys := 1
		if s.rounds > 0 {
			keys = roundKeys
		}
		s.add(c.read(level, keys))
	}
}

// publish sets the verdict of a level. It drops the level and returns false if its lease is over.
func (c *Canary) publish(level quorum.Level, err error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := c.levels[level]
	v.err = err
	if time.Since(v.asked) > lease {
		delete(c.levels, level)
		return false
	}
	return true
}

// streak counts the bad rounds in a row, up to badRounds.
type streak struct {
	rounds int
	cause  error
}

func (s *streak) add(results []error) {
	failed, busy := 0, 0
	for _, err := range results {
		switch {
		case errors.Is(err, request.ErrOverloaded):
			busy++
		case err != nil && !failsEverywhere(err):
			failed, s.cause = failed+1, err
		}
	}
	switch {
	case 2*failed > len(results):
		s.rounds = min(s.rounds+1, badRounds)
	case 2*(failed+busy) <= len(results):
		s.rounds = 0
	}
}

// failsEverywhere reports whether no other node would serve the client better: the key's replica has answered with an error, or the storage
// tier is down.
func failsEverywhere(err error) bool {
	return errors.As(err, new(*request.RemoteError)) || errors.Is(err, object.ErrUnreachable)
}

func (s *streak) err() error {
	if s.rounds < badRounds {
		return nil
	}
	return fmt.Errorf("test reads fail on this node, although enough replicas are up: %w. See its log and rondo admin ring status", s.cause)
}
