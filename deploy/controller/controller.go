package main

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/rondokv/rondo/deploy/controller/admin"
	"github.com/rondokv/rondo/deploy/controller/decide"
	"github.com/rondokv/rondo/deploy/controller/kube"
)

const (
	// Kubernetes reports its changes, but the ring must be polled. Each poll sends a message to every member.
	busyInterval    = 2 * time.Second
	settledInterval = 10 * time.Second
	leastInterval   = 500 * time.Millisecond
	// holdInterval is far below the 30 seconds after which a stop hook decides by itself.
	holdInterval = 2 * time.Second
	// repeatAfter keeps a lasting wait visible, because Kubernetes deletes events after an hour.
	repeatAfter = 20 * time.Minute
)

// controller gathers the input of decide.Next, and carries out its decisions.
type controller struct {
	api    *kube.Client
	admin  admin.Client
	policy decide.Policy
	log    *slog.Logger

	memory   decide.Memory
	reported map[decide.Event]time.Time // the events of the last decision
}

func (c *controller) run(ctx context.Context) {
	for ctx.Err() == nil {
		settled, err := c.reconcile(ctx)
		if err != nil && !errors.Is(err, kube.ErrStale) && ctx.Err() == nil {
			c.log.Warn("cannot reconcile", "reason", err)
		}
		interval := busyInterval
		if settled {
			interval = settledInterval
		}
		time.Sleep(leastInterval)
		select {
		case <-ctx.Done():
		case <-c.api.Changed():
		case <-time.After(interval - leastInterval):
		}
	}
}

func (c *controller) reconcile(ctx context.Context) (settled bool, err error) {
	snapshot, err := c.api.Read(ctx)
	if err != nil {
		return false, err
	}
	var s decide.State
	var member decide.Pod
	c.holdDuring(ctx, func() {
		s.Ring, member, s.RingError = c.admin.Ring(ctx, snapshot.Pods)
		if s.Ring != nil && snapshot.Set.Autoscaling != nil {
			if s.Advice, err = c.admin.Advice(ctx, member); err != nil {
				c.log.Warn("cannot read the capacity advice", "reason", err)
			}
		}
	})
	// The nodes can take seconds to answer, and the size may have changed meanwhile.
	if snapshot, err = c.api.Read(ctx); err != nil {
		return false, err
	}
	s.Now, s.Set, s.Pods = time.Now(), snapshot.Set, snapshot.Pods
	s.Check = snapshot.Check

	d := decide.Next(c.policy, s, c.memory)
	// The size must be stored before nodes leave, or their pods would join again.
	if err = c.api.Write(ctx, snapshot, d); err != nil {
		return false, err
	}
	c.memory = d.Memory
	c.holdDuring(ctx, func() {
		c.report(ctx, snapshot, d.Events)
		if len(d.Leave) > 0 {
			c.memory.LeaveError = c.admin.Leave(ctx, member, d.Leave)
		}
		for _, pod := range d.Delete {
			err = errors.Join(err, c.api.Delete(ctx, pod))
		}
		if d.CreateCheck {
			err = errors.Join(err, c.api.CreateCheck(ctx, snapshot))
		}
		if d.DeleteCheck {
			err = errors.Join(err, c.api.DeleteCheck(ctx, snapshot))
		}
	})
	return d.Set.Settled, err
}

// holdDuring keeps the terminating pods waiting until calls returns. The calls to hung nodes can together take longer than a stop hook waits.
func (c *controller) holdDuring(ctx context.Context, calls func()) {
	memory, done := c.memory, make(chan struct{})
	go func() {
		defer close(done)
		calls()
	}()
	for {
		select {
		case <-done:
			return
		case <-time.After(holdInterval):
		}
		snapshot, err := c.api.Read(ctx)
		if err == nil {
			err = c.api.Hold(ctx, snapshot, decide.Hold(decide.State{Now: time.Now(), Set: snapshot.Set, Pods: snapshot.Pods}, memory))
		}
		if err != nil && !errors.Is(err, kube.ErrStale) && ctx.Err() == nil {
			c.log.Warn("cannot hold the terminating pods", "reason", err)
		}
	}
}

// report logs and publishes the events that are new.
func (c *controller) report(ctx context.Context, about kube.Snapshot, events []decide.Event) {
	reported := map[decide.Event]time.Time{}
	for _, e := range events {
		if time.Since(c.reported[e]) < repeatAfter {
			reported[e] = c.reported[e]
			continue
		}
		c.log.Info("event", "reason", e.Reason, "message", e.Message)
		if err := c.api.Publish(ctx, about, e); err != nil {
			c.log.Warn("cannot publish an event", "reason", err)
			continue
		}
		reported[e] = time.Now()
	}
	c.reported = reported
}
