package engine

import (
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// Adapter has the methods that a node's core needs beside those of the Store. It implements cluster.Engine.
type Adapter struct {
	Warmer
	Skimmer
	ResumableScrub
	*Ingester

	store *Store
}

// NewAdapter returns the Adapter of a store. A store needs only one.
func NewAdapter(s *Store) *Adapter {
	return &Adapter{Warmer: Warmer{s}, Skimmer: NewSkimmer(s), ResumableScrub: ResumableScrub{s}, Ingester: NewIngester(s), store: s}
}

// ReadRange is Store.ReadRange.
func (a *Adapter) ReadRange(lo, hi []byte, read func(object.Scanner) error) error {
	return a.store.ReadRange(lo, hi, read)
}

// LongRowVersion is LongVersions.Of.
func (a *Adapter) LongRowVersion(key []byte) ([16]byte, bool) {
	return NewLongVersions(a.store).Of(key)
}

// Writable is Store.Writable.
func (a *Adapter) Writable() error { return a.store.Writable() }

// WriteStall is WriteStalls.Current.
func (a *Adapter) WriteStall() time.Duration { return WriteStalls{a.store}.Current() }
