package tier

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strconv"
)

// A bucket with versioning keeps every write of a key, and servers limit these versions. So the owner record moves from key to key.
// Its first key stays, because a readable first key proves that the location is there.

const (
	// renewalsPerKey is how many renewals one key takes.
	renewalsPerKey = 100
	// keptRenewalKeys is how many later keys stay. A reader may have listed the older key just before the newer key appeared.
	keptRenewalKeys = 2
)

// recordKey is a key of a store's owner record.
type recordKey struct {
	store string
	since uint64 // record.Count of its first write; 0 for the first key
}

func (k recordKey) String() string {
	if k.since == 0 {
		return OwnersDir + "/" + k.store
	}
	return fmt.Sprintf("%s/%020d", renewalsDir(k.store), k.since)
}

// laterKeys returns the keys of an owner record except the first key, oldest first.
func laterKeys(ctx context.Context, objects Objects, store string) (later []recordKey, _ error) {
	names, err := listTwice(ctx, objects, renewalsDir(store))
	if err != nil {
		return nil, fmt.Errorf("list objects: %w", err)
	}
	for _, name := range names {
		since, _ := strconv.ParseUint(path.Base(name), 10, 64)
		if key := (recordKey{store, since}); key.String() == name {
			later = append(later, key)
		}
	}
	return later, nil
}

// newestRecord is the present state of an owner record.
type newestRecord struct {
	record
	key     recordKey
	later   []recordKey // all keys except the first key, oldest first
	failure error       // of reading key
}

// findNewest continues a read of a store's first key. It repeats a read that fails with errNoRecord or errBadRecord.
func findNewest(ctx context.Context, objects Objects, first newestRecord) (newestRecord, error) {
	later, err := laterKeys(ctx, objects, first.key.store)
	if err != nil || len(later) == 0 {
		return first, err
	}
	n := newestRecord{key: later[len(later)-1], later: later}
	n.record, n.failure = readRecord(ctx, objects, n.key)
	if errors.Is(n.failure, errNoRecord) || errors.Is(n.failure, errBadRecord) {
		n.record, n.failure = readRecord(ctx, objects, n.key)
	}
	return n, nil
}

// removeKeys deletes keys in their order, until a request fails.
func removeKeys(ctx context.Context, objects Objects, keys []recordKey) error {
	for _, key := range keys {
		if err := objects.Remove(ctx, key.String()); err != nil {
			return err
		}
	}
	return nil
}

// removeLaterKeys leaves only the first key of an owner record.
func removeLaterKeys(ctx context.Context, objects Objects, store string) error {
	later, err := laterKeys(ctx, objects, store)
	if err != nil {
		return err
	}
	return removeKeys(ctx, objects, later)
}
