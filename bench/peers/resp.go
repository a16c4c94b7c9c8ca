package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"
)

// dialAttempts replaces go-redis's default of five dials, 100 ms apart. A cluster client tries a killed node twice, so the default adds 800 ms.
const dialAttempts = 1

// respStore is the part of a driver that Rondo and Redis share.
type respStore struct {
	client redis.UniversalClient
	wait   bool // each write is followed by WAIT for one replica
}

func (r respStore) Get(ctx context.Context, key string) ([]byte, error) {
	value, err := r.client.Get(ctx, key).Bytes()
	if errors.Is(err, redis.Nil) {
		return nil, nil
	}
	return value, err
}

func (r respStore) Set(ctx context.Context, key string, value []byte) error {
	return r.write(ctx, "set", key, value).Err()
}

func (r respStore) Increment(ctx context.Context, key string) (int64, error) {
	return r.write(ctx, "incr", key).Int64()
}

func (r respStore) write(ctx context.Context, command ...any) *redis.Cmd {
	if !r.wait {
		return r.client.Do(ctx, command...)
	}
	p := r.client.Pipeline() // WAIT must use the connection of the write
	reply, replicas := p.Do(ctx, command...), p.Do(ctx, "wait", 1, 2000)
	if _, err := p.Exec(ctx); err != nil {
		reply.SetErr(err)
	} else if replicas.Val() == int64(0) {
		reply.SetErr(errors.New("no replica has the write"))
	}
	return reply
}

// info returns a field of INFO.
func (r respStore) info(ctx context.Context, field string) (string, error) {
	text, err := r.client.Info(ctx).Result()
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(line, field+":"); ok {
			return strings.TrimSpace(value), nil
		}
	}
	return "", fmt.Errorf("INFO has no field %s", field)
}
