package cacheload

import (
	"context"
	"errors"
	"time"

	"github.com/bradfitz/gomemcache/memcache"
	"github.com/redis/go-redis/v9"
)

// timeout is long, because a cache that is slow for a moment must not fail a measurement.
const timeout = 30 * time.Second

// Item is a key with its value.
type Item struct {
	Key   string
	Value []byte
}

// Client is one connection to a cache. One goroutine uses it.
type Client interface {
	// Get returns the value of each key, or "" for a missing key.
	Get(ctx context.Context, keys []string) ([]string, error)
	// Set stores the items. With a ttl of 0 they do not expire.
	Set(ctx context.Context, items []Item, ttl time.Duration) error
	Close() error
}

// Redis is a Client of Redis or Rondo. It reads several keys with MGET, and writes them in a pipeline.
type Redis struct{ client *redis.Client }

// NewRedis returns a client of one database.
func NewRedis(addr string, db int) Redis {
	return Redis{redis.NewClient(&redis.Options{Addr: addr, DB: db, PoolSize: 1, MaxRetries: -1, ReadTimeout: timeout})}
}

// Get implements Client.
func (r Redis) Get(ctx context.Context, keys []string) ([]string, error) {
	if len(keys) == 1 {
		value, err := r.client.Get(ctx, keys[0]).Result()
		if errors.Is(err, redis.Nil) {
			err = nil
		}
		return []string{value}, err
	}
	replies, err := r.client.MGet(ctx, keys...).Result()
	values := make([]string, len(replies))
	for i, reply := range replies {
		values[i], _ = reply.(string) // nil for a missing key
	}
	return values, err
}

// Set implements Client.
func (r Redis) Set(ctx context.Context, items []Item, ttl time.Duration) error {
	p := r.client.Pipeline()
	for _, item := range items {
		p.Set(ctx, item.Key, item.Value, ttl)
	}
	_, err := p.Exec(ctx)
	return err
}

// Close implements Client.
func (r Redis) Close() error { return r.client.Close() }

// Memcached is a Client of memcached. It writes keys one by one.
type Memcached struct{ client *memcache.Client }

// NewMemcached returns a client of one server.
func NewMemcached(addr string) Memcached {
	client := memcache.New(addr)
	client.Timeout = timeout
	return Memcached{client}
}

// Get implements Client.
func (m Memcached) Get(_ context.Context, keys []string) ([]string, error) {
	found, err := m.client.GetMulti(keys)
	values := make([]string, len(keys))
	for i, key := range keys {
		if item := found[key]; item != nil {
			values[i] = string(item.Value)
		}
	}
	return values, err
}

// Set implements Client.
func (m Memcached) Set(_ context.Context, items []Item, ttl time.Duration) error {
	for _, item := range items {
		err := m.client.Set(&memcache.Item{Key: item.Key, Value: item.Value, Expiration: int32(ttl / time.Second)})
		if err != nil {
			return err
		}
	}
	return nil
}

// Close implements Client.
func (m Memcached) Close() error { return m.client.Close() }
