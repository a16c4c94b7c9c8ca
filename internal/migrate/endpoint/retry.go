package endpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// patience is how long Retry waits for a server to come back.
const patience = 2 * time.Minute

// Code returns the first word of an error reply, such as NOPERM. It is empty if err is not a server's reply.
func Code(err error) string {
	var reply redis.Error
	if !errors.As(err, &reply) || errors.Is(err, redis.Nil) {
		return ""
	}
	code, _, _ := strings.Cut(reply.Error(), " ")
	return code
}

// Transient reports whether a later try may succeed. The failed command may or may not have taken effect.
func Transient(err error) bool {
	switch Code(err) {
	case "TIMEOUT", "PARTIAL", "UNAVAILABLE", "CLUSTERDOWN", "OVERLOADED", "TRYAGAIN", "LOADING", "BUSY", "MASTERDOWN", "NOMASTERLINK":
		return true
	case "":
		var network *net.OpError
		return errors.As(err, &network) || slices.ContainsFunc(brokenConnection(), func(cause error) bool { return errors.Is(err, cause) })
	}
	return false
}

// Refused reports whether err is an error reply that the server would give again.
func Refused(err error) bool { return Code(err) != "" && !Transient(err) }

// brokenConnection returns the causes that go-redis reports without a net.OpError.
func brokenConnection() []error {
	return []error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE, redis.ErrPoolTimeout}
}

// Exec runs a pipeline, and returns its commands. Each has its reply or an error. Pipeliner.Exec leaves them without either if the
// server refuses the login or the SELECT of a new connection, so they would look like commands that have succeeded.
func Exec(ctx context.Context, pipeline redis.Pipeliner) []redis.Cmder {
	commands, err := pipeline.Exec(ctx)
	if err != nil && !slices.ContainsFunc(commands, func(c redis.Cmder) bool { return c.Err() != nil }) {
		for _, c := range commands {
			c.SetErr(err)
		}
	}
	return commands
}

// Retry calls idempotent work until it succeeds, fails with an error that is not Transient, or has failed for two minutes.
func Retry(ctx context.Context, work func() error) error {
	var since time.Time
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := work()
		if !Transient(err) {
			return err
		}
		if since.IsZero() {
			since = time.Now()
		} else if time.Since(since) > patience {
			return fmt.Errorf("still failing after %v: %w", patience, err)
		}
		if err := sleep.For(ctx, pause); err != nil {
			return err
		}
	}
}
