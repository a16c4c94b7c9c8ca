package dynamo

import (
	"fmt"

	"github.com/rondokv/rondo/engine/object"
)

// KeyLevelError reports a key that does not allow the level of an operation. Nothing was stored.
type KeyLevelError struct {
	Key string
	// Cache says that the operation is at LINEAR and the key is a cache's. Otherwise the operation has changed a key of Options.LinearOnly.
	Cache bool
}

func (e *KeyLevelError) Error() string {
	if e.Cache {
		return fmt.Sprintf("the key %.64q has a prefix rule with cache, so it cannot be used at LINEAR; nothing was stored", e.Key)
	}
	return fmt.Sprintf("the key %.64q has a prefix rule that allows writes only at LINEAR; nothing was stored", e.Key)
}

// checkKeyLevels refuses an evaluated request if one of its keys does not allow its level. Only the evaluation shows which keys a script
// touches, and which keys an operation changes.
//
// A cache's key cannot be linearizable: a replica that was down for long can bring it back after its deletion.
func checkKeyLevels(o *Options, r *call, reads *object.ReadSet, changed bool) error {
	linear := r.linear()
	if linear && o.Lifetime == nil || !linear && (o.LinearOnly == nil || !changed || r.Aside) {
		return nil
	}
	keys := reads.Keys
	if reads.Open {
		keys = r.Op.Reads().Keys
	}
	for i, key := range keys {
		if linear && o.Lifetime(key.Name) != 0 || !linear && o.LinearOnly(key.Name) && r.exec.wrote(i) {
			return &KeyLevelError{Key: string(key.Name), Cache: linear}
		}
	}
	return nil
}
