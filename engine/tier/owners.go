package tier

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Owner is a store that keeps objects in a location.
type Owner struct {
	Store   string
	Node    uint64    // 0 if its record is unreadable
	Renewed time.Time // by the clock of the node; zero if its record is unreadable
}

// record is the owner record: JSON, padded with spaces to recordBytes.
type record struct {
	Node    uint64    `json:"node"`
	Run     string    `json:"run"`   // random for each start; empty if two copies have disputed the claim
	Count   uint64    `json:"count"` // grows with each renewal
	Renewed time.Time `json:"renewed"`
}

const recordBytes = 256

var (
	errNoRecord  = errors.New("the location does not have this node's owner record: check tier.location, and that its disk is mounted")
	errBadRecord = errors.New("this node's owner record is damaged")
)

func readRecord(ctx context.Context, objects Objects, key recordKey) (r record, err error) {
	b := make([]byte, recordBytes)
	err = objects.ReadAt(ctx, key.String(), b, 0)
	if errors.Is(err, ErrMissing) {
		return r, errNoRecord
	} else if err != nil {
		return r, err
	}
	err = json.Unmarshal(b, &r)
	if err != nil {
		return record{}, errBadRecord
	}
	return r, nil
}

func (r record) write(ctx context.Context, objects Objects, key recordKey) error {
	r.Renewed = time.Now().UTC()
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return objects.Put(ctx, key.String(), recordBytes, bytes.NewReader(fmt.Appendf(nil, "%-*s\n", recordBytes-1, b)))
}

// Owners lists the stores in a location, sorted by their ids.
func Owners(ctx context.Context, objects Objects) (owners []Owner, err error) {
	keys, err := listTwice(ctx, objects, OwnersDir)
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		store := path.Base(key)
		if _, ok := parseObjectID(store); !ok {
			continue
		}
		r, err := readRecord(ctx, objects, ownerKey(store))
		if errors.Is(err, errNoRecord) || errors.Is(err, errBadRecord) { // one such answer can be wrong
			r, err = readRecord(ctx, objects, ownerKey(store))
		}
		if errors.Is(err, errNoRecord) {
			var now []string
			now, err = listTwice(ctx, objects, OwnersDir)
			if err == nil && !slices.Contains(now, key) {
				continue // it was erased meanwhile
			}
		}
		if err != nil && !errors.Is(err, errBadRecord) {
			return nil, err
		}
		newest, err := findNewest(ctx, objects, newestRecord{record: r, key: ownerKey(store)})
		if err == nil && !errors.Is(newest.failure, errBadRecord) {
			err = newest.failure
		}
		if err != nil {
			return nil, err
		}
		owners = append(owners, Owner{Store: store, Node: newest.Node, Renewed: newest.Renewed})
	}
	return owners, nil
}

// listTwice returns the sorted keys of two listings. A key that one listing omits would hide a store, or outlive its owner record.
func listTwice(ctx context.Context, objects Objects, dir string) (all []string, err error) {
	for range 2 {
		keys, err := objects.List(ctx, dir)
		if err != nil {
			return nil, err
		}
		all = append(all, keys...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// Erase deletes all objects of a store. It deletes the owner record last, so that an interrupted call can be repeated.
func Erase(ctx context.Context, objects Objects, store string) error {
	if _, ok := parseObjectID(store); !ok {
		return fmt.Errorf("%q is not a store id: expected 32 hexadecimal digits", store)
	}
	all, err := listObjects(ctx, objects, store)
	if err != nil {
		return err
	}
	err = errors.Join(removeObjects(ctx, objects, store, all), removeLaterKeys(ctx, objects, store), objects.Sweep(ctx, tablesDir(store)))
	if err != nil {
		return err
	}
	return objects.Remove(ctx, ownerKey(store).String())
}

// listObjects ignores keys that this package would not have made.
func listObjects(ctx context.Context, objects Objects, store string) (map[ObjectID]bool, error) {
	keys, err := listTwice(ctx, objects, tablesDir(store))
	all := make(map[ObjectID]bool, len(keys))
	for _, key := range keys {
		if id, ok := parseObjectID(path.Base(key)); ok {
			all[id] = true
		}
	}
	return all, err
}

// removeBatch limits the keys of one Remove, which must end within putTimeout even if the storage deletes them one by one.
const removeBatch = 100

func removeObjects(ctx context.Context, objects Objects, store string, ids map[ObjectID]bool) error {
	keys := make([]string, 0, len(ids))
	for id := range ids {
		keys = append(keys, objectKey(store, id))
	}
	for batch := range slices.Chunk(keys, removeBatch) {
		if err := objects.Remove(ctx, batch...); err != nil {
			return err
		}
	}
	return nil
}

// IdleAfter is the age of an owner record at which its node has stopped uploading, even if its clock is a minute off.
const IdleAfter = leaseTime + renewEvery

// Idle reports whether the node has stopped, or cannot reach the location.
func (o Owner) Idle() bool { return time.Since(o.Renewed) >= IdleAfter }

// StoreID returns the name under which the location has the objects of this data directory.
func (t *Tier) StoreID() string { return t.store }

// LastLocation returns the location that a data directory has used last. It is empty if there is none.
func LastLocation(dir string) (string, error) {
	f, err := readClaimFile(Site{FS: vfs.Default, Dir: dir})
	return f.Location, err
}

// WithTimeouts limits the time of each request, even on a hanging mount. After a failure, the request may still use its arguments.
func WithTimeouts(objects Objects) Objects { return newClient(Options{Objects: objects}) }
