package objectstore

import (
	"context"
	"strings"
	"testing"
	"time"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v; want %q", err, text)
	}
}

// open connects to a bucket, and reads an object.
func open(ctx context.Context, location string, o Options) (*Bucket, error) {
	return openWithin(ctx, 0, location, o)
}

// openWithin is like open, but retries transient failures.
func openWithin(ctx context.Context, patience time.Duration, location string, o Options) (*Bucket, error) {
	b, err := Connect(ctx, location, o)
	if err != nil {
		return nil, err
	}
	return b, RetryFor(ctx, patience, func() error {
		body, err := b.Get(ctx, "file")
		if err != nil {
			return err
		}
		return body.Close()
	})
}
