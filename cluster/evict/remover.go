package evict

import (
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
)

// Remover is a Node that checks each victim when it deletes it. The Evictor knows only the names of its victims, so a Node should be a Remover.
type Remover interface {
	// Remove deletes the victims that qualify as DEL does, until it has freed some bytes, and fills in their results. It calls Evictor.Evicted
	// for each live key that it has deleted.
	Remove(victims []Victim, bytes int64)
	// RemoveExpired removes some expired keys and fields if their removal is overdue. It returns an estimate of the freed bytes.
	RemoveExpired() int64
}

// Victim is a key to evict.
type Victim struct {
	Key object.RowKey
	// ExpiresBy, unless it is 0, asks for a key that expires at that time or earlier, in ms since the Unix epoch.
	ExpiresBy int64

	// The results:
	Freed  int64 // bytes; 0 if the key was not deleted
	Spared bool  // other victims had freed enough
	Err    error
}

// Size returns the bytes that the victim's deletion frees; 0 if the key is gone or does not qualify.
func (v *Victim) Size(k *object.KeyState) int64 {
	if !k.Row.Stored(k.Database) || v.ExpiresBy != 0 && (!k.ExpiresEver() || k.Row.Expiry.At > v.ExpiresBy) {
		return 0
	}
	return k.Row.Size(k.Database).Total(object.ScanKeyLen + 1 + len(v.Key.Ref.Name))
}

// remover returns the node as a Remover.
func (e *Evictor) remover() Remover {
	if r, ok := e.o.Node.(Remover); ok {
		return r
	}
	return plainRemover{&e.o}
}

// plainRemover serves a Node that is no Remover. It reads each victim before Node.Delete does.
type plainRemover struct{ o *Options }

func (plainRemover) RemoveExpired() int64 { return 0 }

func (r plainRemover) Remove(victims []Victim, bytes int64) {
	for i := range victims {
		v := &victims[i]
		if v.Spared = bytes <= 0; v.Spared {
			continue
		}
		size, err := r.size(v)
		if err == nil && size > 0 {
			err = r.o.Node.Delete([]object.RowKey{v.Key})[0]
		}
		if v.Err = err; err == nil {
			v.Freed, bytes = size, bytes-size
		}
	}
}

func (r plainRemover) size(v *Victim) (size int64, err error) {
	k := object.KeyState{Database: r.o.Node.Tombstones(v.Key.Slot)[v.Key.Ref.DB]}
	key := object.AppendHashedKey(nil, v.Key.Slot, v.Key.Ref, v.Key.KeyHash)
	elements, _ := object.ElementRange(key)
	err = keyspace.ScanKeyRows(r.o.Rows, key, elements, func(_ object.RowKey, _, row []byte) (bool, error) {
		if err := k.Row.DecodeRow(row); err != nil {
			return false, err
		}
		size = v.Size(&k)
		return false, nil
	})
	return size, err
}
