package repository

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/objectstore"
	"github.com/rondokv/rondo/test/storetest"
)

func TestDetachedStore(t *testing.T) { storetest.Run(t, objectstore.Detached{Store: newMemory()}) }

// hangingMount ignores contexts, as system calls do. It opens files, but every other call hangs until the channel is closed.
type hangingMount chan struct{}

func (h hangingMount) wait() error { <-h; return io.ErrUnexpectedEOF }

func (h hangingMount) Get(context.Context, string) (io.ReadCloser, error)  { return h, nil }
func (h hangingMount) Put(context.Context, string, int64, io.Reader) error { return h.wait() }
func (h hangingMount) Remove(context.Context, string) error                { return h.wait() }
func (h hangingMount) Probe(context.Context, string) error                 { return h.wait() }
func (h hangingMount) Sweep(context.Context, string, time.Time) error      { return h.wait() }
func (h hangingMount) Read([]byte) (int, error)                            { return 0, h.wait() }
func (h hangingMount) Close() error                                        { return h.wait() }

func (h hangingMount) RemoveBatch(_ context.Context, keys []string) []string {
	<-h
	return keys
}

func (h hangingMount) List(context.Context, string) ([]objectstore.Entry, error) {
	return nil, h.wait()
}

func (h hangingMount) Walk(ctx context.Context, dir, after string, fn func(objectstore.Entry) bool) error {
	return walkList(ctx, h, dir, after, fn)
}

func TestCallsEndWhileADirectoryHangs(t *testing.T) {
	r := must(Create(t.Context(), t.TempDir(), Options{}))
	s := r.store.(objectstore.Detached)
	synctest.Test(t, func(t *testing.T) {
		mount := make(hangingMount)
		defer close(mount)
		s.Store = mount
		for name, call := range map[string]func(context.Context) error{
			"put":    func(ctx context.Context) error { return s.Put(ctx, "a", 1, strings.NewReader("x")) },
			"read":   func(ctx context.Context) error { _, err := readOnce(ctx, s, "a"); return err },
			"list":   func(ctx context.Context) error { _, err := s.List(ctx, "a"); return err },
			"walk":   func(ctx context.Context) error { return s.Walk(ctx, "a", "", nil) },
			"remove": func(ctx context.Context) error { return s.Remove(ctx, "a") },
			"sweep":  func(ctx context.Context) error { return s.Sweep(ctx, "a", time.Now()) },
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if err := call(ctx); !errors.Is(err, stdx.ErrHangs) {
				t.Errorf("%s: %v", name, err)
			}
			cancel()
		}
	})
}

// A pipe stands for a file on a mount that hangs.
func TestCallsEndWhileAFileOfTheSettingsHangs(t *testing.T) {
	t.Parallel()
	pipe := filepath.Join(t.TempDir(), "pipe")
	check(t, syscall.Mkfifo(pipe, 0o600))
	defer func() { check(t, must(os.OpenFile(pipe, os.O_RDWR, 0)).Close()) }() // ends the reads
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := (&keyring{file: pipe}).decrypter(ctx, Backup{PublicKeys: []string{"key"}})
	wantError(t, err, "read backup.key-file: context canceled")
	_, err = locate(ctx, "s3://bucket/prefix", Options{S3: objectstore.Options{Endpoint: "https://127.0.0.1:1", CAFile: pipe}})
	wantError(t, err, "context canceled")
}
