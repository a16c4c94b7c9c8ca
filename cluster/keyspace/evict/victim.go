package evict

import "github.com/rondokv/rondo/datatype/object"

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
