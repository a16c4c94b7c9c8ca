package tiertest

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/rondokv/rondo/engine/tier"
)

// Objects implements tier.Objects in memory.
type Objects struct {
	mu      sync.Mutex
	all     map[string][]byte
	failure error
	reads   int64
	hides   func(key string) bool
}

// New returns an empty bucket.
func New() *Objects { return &Objects{all: map[string][]byte{}} }

// Fail lets all requests fail with err, until it is called with nil.
func (o *Objects) Fail(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failure = err
}

// Hide makes a read or a listing find nothing if hides returns true for its key or directory. Calls of hides do not overlap. nil ends that.
func (o *Objects) Hide(hides func(key string) bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.hides = hides
}

// HideOnce hides the result of one read or listing: the request after skip others. The function reports whether that has happened.
func (o *Objects) HideOnce(skip int) (happened func() bool) {
	o.Hide(func(string) bool { skip--; return skip == -1 })
	return func() bool {
		o.mu.Lock()
		defer o.mu.Unlock()
		return skip < 0
	}
}

func (o *Objects) hiddenLocked(key string) bool { return o.hides != nil && o.hides(key) }

// Reads returns how many reads were requested, also in vain.
func (o *Objects) Reads() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.reads
}

// Keys returns the sorted keys below dir.
func (o *Objects) Keys(dir string) (keys []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for key := range o.all {
		if dir == "" || strings.HasPrefix(key, dir+"/") {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// Change replaces an object by the result of change. nil deletes the object.
func (o *Objects) Change(key string, change func([]byte) []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.all[key] = change(bytes.Clone(o.all[key]))
	if o.all[key] == nil {
		delete(o.all, key)
	}
}

func (o *Objects) fault() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.failure
}

// Put implements tier.Objects.
func (o *Objects) Put(_ context.Context, key string, size int64, r io.Reader) error {
	data := make([]byte, size)
	_, err := io.ReadFull(r, data)
	if err != nil {
		return err
	}
	return o.set(key, data)
}

func (o *Objects) set(key string, data []byte) error {
	err := o.fault()
	if err == nil {
		o.Change(key, func([]byte) []byte { return data })
	}
	return err
}

// ReadAt implements tier.Objects.
func (o *Objects) ReadAt(_ context.Context, key string, p []byte, offset int64) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.reads++
	if o.failure != nil {
		return o.failure
	}
	if o.hiddenLocked(key) || offset+int64(len(p)) > int64(len(o.all[key])) {
		return tier.ErrMissing
	}
	copy(p, o.all[key][offset:])
	return nil
}

// List implements tier.Objects.
func (o *Objects) List(_ context.Context, dir string) ([]string, error) {
	keys := o.Keys(dir)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.hiddenLocked(dir) {
		keys = nil
	}
	return keys, o.failure
}

// Remove implements tier.Objects.
func (o *Objects) Remove(_ context.Context, keys ...string) error {
	for _, key := range keys {
		if err := o.set(key, nil); err != nil {
			return err
		}
	}
	return nil
}

// Sweep implements tier.Objects. A Put in memory leaves no remains.
func (o *Objects) Sweep(context.Context, string) error { return o.fault() }
