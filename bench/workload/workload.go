package workload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
)

// Workload is one kind of work.
type Workload struct {
	Name     string
	Requests int // in a unit
	unit     func(context.Context, *client) error
}

// All returns the workloads. Each has keys of its own, except that get, set, mget-50 and multi-10 share the strings.
// A pipeline shares the keys of the workload that it is named after.
func All() []Workload {
	return []Workload{
		{"get", 1, get},
		{"set", 1, set},
		{"incr", 1, incr},
		{"mget-50", 1, mget},
		{"limiter", 1, limit},
		{"session", 1, saveSession},
		{"multi-10", 1, multi},
		{"transfer", 1, transfer},
		{"list-queue", 2, listQueue},
		{"stream-queue", 3, streamQueue},
		{"job-tagged", 3, jobQueue("{tasks}:").runJob},
		{"job", 3, jobQueue("tasks:").runJob},
		{"pipe-set", 1, pipeline(setTwo)},
		{"pipe-incr", 1, pipeline(incrTwo)},
		{"pipe-mixed", 1, pipeline(setAndGet)},
		{"pipe-session", 1, pipeline(renewSession)},
	}
}

const (
	stringPrefix = "page:"
	stream       = "orders"
	streamGroup  = "workers"
	lifetime     = 24 * time.Hour // expiring keys would count toward the workload that runs at that moment
)

func get(ctx context.Context, c *client) error { return c.Get(ctx, c.key(stringPrefix)).Err() }

func set(ctx context.Context, c *client) error {
	return c.Set(ctx, c.key(stringPrefix), c.value, lifetime).Err()
}

func incr(ctx context.Context, c *client) error { return c.Incr(ctx, c.key("views:")).Err() }

func mget(ctx context.Context, c *client) error {
	keys := make([]string, 50)
	for i := range keys {
		keys[i] = c.key(stringPrefix)
	}
	values, err := c.MGet(ctx, keys...).Result()
	for i, v := range values {
		if v == nil {
			return fmt.Errorf("MGET misses %s: %w", keys[i], redis.Nil)
		}
	}
	return err
}

const limitScript = `
local calls = redis.call('INCR', KEYS[1])
if calls == 1 then redis.call('EXPIRE', KEYS[1], ARGV[1]) end
return calls`

func limit(ctx context.Context, c *client) error {
	return c.Eval(ctx, limitScript, []string{c.key("rate:")}, int(lifetime.Seconds())).Err()
}

func saveSession(ctx context.Context, c *client) error {
	tx := c.TxPipeline()
	renewSession(ctx, c, tx)
	_, err := tx.Exec(ctx)
	return err
}

func multi(ctx context.Context, c *client) error {
	tx := c.TxPipeline()
	for range 10 {
		tx.Set(ctx, c.key(stringPrefix), c.value, 0)
	}
	_, err := tx.Exec(ctx)
	return err
}

// pipeline returns a unit that sends eight pairs of commands as one request, without MULTI.
func pipeline(pair func(context.Context, *client, redis.Pipeliner)) func(context.Context, *client) error {
	return func(ctx context.Context, c *client) error {
		p := c.Pipeline()
		for range 8 {
			pair(ctx, c, p)
		}
		_, err := p.Exec(ctx)
		return err
	}
}

func setTwo(ctx context.Context, c *client, p redis.Pipeliner) {
	p.Set(ctx, c.key(stringPrefix), c.value, 0)
	p.Set(ctx, c.key(stringPrefix), c.value, 0)
}

func incrTwo(ctx context.Context, c *client, p redis.Pipeliner) {
	p.Incr(ctx, c.key("views:"))
	p.Incr(ctx, c.key("views:"))
}

func setAndGet(ctx context.Context, c *client, p redis.Pipeliner) {
	p.Set(ctx, c.key(stringPrefix), c.value, 0)
	p.Get(ctx, c.key(stringPrefix))
}

func renewSession(ctx context.Context, c *client, p redis.Pipeliner) {
	key := c.key("session:")
	p.HSet(ctx, key, "cart", c.value)
	p.Expire(ctx, key, lifetime)
}

const transferScript = `
redis.call('DECRBY', KEYS[1], ARGV[1])
return redis.call('INCRBY', KEYS[2], ARGV[1])`

func transfer(ctx context.Context, c *client) error {
	return c.Eval(ctx, transferScript, []string{c.key("buyer:"), c.key("seller:")}, 5).Err()
}

// listQueue registers a queue and pushes to it, and then pops. Each client pushes first, so no pop finds the list empty.
func listQueue(ctx context.Context, c *client) error {
	const queue = "queue:default"
	tx := c.TxPipeline()
	tx.SAdd(ctx, "queues", queue)
	tx.LPush(ctx, queue, c.value)
	if _, err := tx.Exec(ctx); err != nil {
		return err
	}
	return c.BRPop(ctx, 5*time.Second, queue).Err()
}

func streamQueue(ctx context.Context, c *client) error {
	if err := c.XAdd(ctx, &redis.XAddArgs{Stream: stream, MaxLen: 10_000, Approx: true, Values: []string{"order", c.value}}).Err(); err != nil {
		return err
	}
	got, err := c.XReadGroup(ctx, &redis.XReadGroupArgs{Group: streamGroup, Consumer: c.name, Streams: []string{stream, ">"}, Count: 1, Block: -1}).Result()
	if err != nil {
		return err
	}
	if len(got) != 1 || len(got[0].Messages) != 1 {
		return errors.New("XREADGROUP has not delivered exactly one entry")
	}
	return c.XAck(ctx, stream, streamGroup, got[0].Messages[0].ID).Err()
}

// jobQueue is the prefix of a queue's keys. As in BullMQ, the scripts compute the key of a job, and do not declare it.
type jobQueue string

const (
	addScript = `
local job = redis.call('INCR', KEYS[1])
redis.call('HSET', ARGV[1] .. job, 'payload', ARGV[2])
return redis.call('LPUSH', KEYS[2], job)`
	startScript = `
local job = redis.call('LMOVE', KEYS[1], KEYS[2], 'RIGHT', 'LEFT')
redis.call('HSET', ARGV[1] .. job, 'worker', ARGV[2])
return job`
	finishScript = `
if redis.call('LREM', KEYS[1], -1, ARGV[2]) + redis.call('DEL', ARGV[1] .. ARGV[2]) ~= 2 then
  return redis.error_reply('the job is lost')
end
return redis.call('INCR', KEYS[2])`
)

func (q jobQueue) runJob(ctx context.Context, c *client) error {
	prefix := string(q)
	waiting, running := prefix+"waiting", prefix+"running"
	if err := c.Eval(ctx, addScript, []string{prefix + "last", waiting}, prefix, c.value).Err(); err != nil {
		return err
	}
	job, err := c.Eval(ctx, startScript, []string{waiting, running}, prefix, c.name).Text()
	if err != nil {
		return err
	}
	return c.Eval(ctx, finishScript, []string{running, prefix + "finished"}, prefix, job).Err()
}
