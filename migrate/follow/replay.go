package follow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/translate"
)

// sent holds the replies to a change and to its probes. It is empty if the change was not sent.
type sent struct {
	probes []*redis.Cmd
	change *redis.Cmd
}

// replay applies a run of changes, which is either one change that runs alone, or has none of those.
func (f *Follower) replay(ctx context.Context, run []change) error {
	switch first := &run[0]; first.kind {
	case flush:
		f.Status.Commands.Add(1)
		if first.name == "flushall" {
			return f.Clear(ctx, AllDatabases)
		}
		if f.Target.Lacks(f.targetOf(first.db)) { // so the import has written no key to it
			return nil
		}
		return f.Clear(ctx, f.targetOf(first.db))
	case function:
		f.Status.Commands.Add(1)
		return f.changeFunctions(ctx, first)
	}
	for i := range run {
		for _, key := range run[i].written {
			if err := f.Target.CheckTarget(f.targetOf(key.DB)); err != nil {
				return err
			}
		}
	}
	f.withholdSkipped(run)
	claimed, err := f.claim(ctx, run)
	if err != nil {
		return err
	}
	replies, broken := f.send(ctx, run)
	for i := range run {
		if err := f.judge(ctx, &run[i], replies[i]); err != nil {
			return err
		}
	}
	if err := f.release(ctx, claimed); err != nil || broken == nil {
		return err
	}
	// Without this wait, all keys of the stream would become stale while the target is down.
	return endpoint.Retry(ctx, func() error { return f.Target.Client(0).Ping(ctx).Err() })
}

// send runs the changes on several connections at once. It returns an error if a connection has failed.
func (f *Follower) send(ctx context.Context, run []change) ([]sent, error) {
	replies := make([]sent, len(run))
	var senders errgroup.Group
	for _, indexes := range divide(run) {
		senders.Go(func() error { return f.sendPipeline(ctx, run, indexes, replies) })
	}
	return replies, senders.Wait()
}

func (f *Follower) sends(c *change) bool {
	return (c.kind == keyed || c.kind == message) && !c.withheld && c.start >= f.doubtUntil
}

// sendPipeline sends some changes as one pipeline. Its connection is in database 0 before and after.
func (f *Follower) sendPipeline(ctx context.Context, run []change, indexes []int, replies []sent) error {
	pipeline, db := f.Target.Client(0).Pipeline(), 0
	for _, i := range indexes {
		c := &run[i]
		if !f.sends(c) {
			continue
		}
		if c.kind == keyed && f.targetOf(c.db) != db {
			db = f.targetOf(c.db)
			pipeline.Select(ctx, db)
		}
		for _, probe := range c.probes() {
			replies[i].probes = append(replies[i].probes, pipeline.Do(ctx, probe...))
		}
		replies[i].change = pipeline.Do(ctx, arguments(c.send)...)
	}
	if pipeline.Len() == 0 {
		return nil
	}
	last := pipeline.Select(ctx, 0)
	endpoint.Exec(ctx, pipeline)
	return last.Err()
}

// judge marks the keys that a change has left stale.
func (f *Follower) judge(ctx context.Context, c *change, s sent) error {
	if c.kind != keyed && c.kind != foreign {
		return nil
	}
	if c.kind == foreign {
		if err := f.askForKeys(ctx, c); err != nil || len(c.written) == 0 {
			return err
		}
	}
	f.Status.Commands.Add(1)
	if !c.deletes() && c.name != "hdel" {
		f.Status.Updates.Add(1)
	}
	if c.lost != "" {
		f.Load.Notice(c.lost)
	}
	switch certain := s.certain(c); {
	case certain && c.deletes():
		for _, k := range c.written {
			f.stale.remove(k)
		}
	case !certain || slices.ContainsFunc(c.keys, f.stale.has):
		for _, k := range c.written {
			f.stale.add(k, c.start)
		}
	}
	return nil
}

func (s sent) certain(c *change) bool {
	if s.change == nil {
		return false
	}
	reply, err := s.change.Result()
	if err != nil && !errors.Is(err, redis.Nil) {
		return false
	}
	probed := make([]any, len(s.probes))
	for i, probe := range s.probes {
		if probed[i], err = probe.Result(); err != nil {
			return false
		}
	}
	return c.certain(probed, reply)
}

// askForKeys gets the keys of a command that Rondo lacks from the source. Copying these keys has the command's effect.
func (f *Follower) askForKeys(ctx context.Context, c *change) error {
	var names []string
	err := endpoint.Retry(ctx, func() (err error) {
		names, err = f.Source.Client(0).CommandGetKeys(ctx, arguments(c.args)...).Result()
		return err
	})
	if f.Skip != nil && redis.HasErrorPrefix(err, "The command has no key arguments") {
		f.Load.Notice(fmt.Sprintf("The command %.40q was skipped: Rondo lacks it, and it names no key.", c.args[0]))
	} else if err != nil {
		return fmt.Errorf("the source ran %s, which Rondo cannot run, and whose keys are not known: %w", translate.Describe(c.args), err)
	}
	c.written = nil
	for _, name := range names {
		if f.Load.Selection.Has(c.db, name) {
			c.written = append(c.written, Key{c.db, name})
		}
	}
	return nil
}

// changeFunctions runs FUNCTION or SCRIPT. Each master of a Redis Cluster sends the same changes, and so does a resumed import.
func (f *Follower) changeFunctions(ctx context.Context, c *change) error {
	switch {
	case f.Load.Ledger == nil:
	case c.name == "function":
		return f.mergeFunctions(ctx)
	default: // the cache of scripts is shared too, and clients fill it again
		return nil
	}
	err := endpoint.Retry(ctx, func() error { return f.Target.Client(0).Do(ctx, arguments(c.send)...).Err() })
	if err == nil || endpoint.Code(err) == "ERR" && strings.Contains(err.Error(), "Library not found") {
		return nil
	}
	return fmt.Errorf("%s: %w", translate.Describe(c.args), err)
}

func arguments(args [][]byte) []any {
	all := make([]any, len(args))
	for i, arg := range args {
		all[i] = arg
	}
	return all
}

// connections is how many connections replay a run. A cluster runs a connection's commands over several slots one after the other, with
// several round trips each, so one connection would mostly wait.
const connections = 8

// divide returns the indexes of a run's changes for each connection, in ascending order. Changes that share a key get the same
// connection, also when they are linked only through other changes. All messages get one connection.
func divide(run []change) (parts [connections][]int) {
	group := make([]int, len(run)) // a forest: each change points to an earlier change of its group, or to itself
	root := func(i int) int {
		for ; group[i] != i; i = group[i] {
			group[i] = group[group[i]]
		}
		return i
	}
	users := map[Key]int{}
	for i := range run {
		group[i] = i
		keys := run[i].keys
		if run[i].kind == message {
			keys = []Key{{DB: -1}}
		}
		for _, k := range keys {
			if user, used := users[k]; used {
				a, b := root(user), root(i)
				group[max(a, b)] = min(a, b)
			}
			users[k] = i
		}
	}
	for i := range run {
		to := root(i) % connections
		parts[to] = append(parts[to], i)
	}
	return parts
}
