package objectstore

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
)

// Most servers list keys in ascending order, and can begin after any key. Some have another order, such as that of the encrypted names.
// There, a listing that begins after a key silently lacks greater keys. So a walk relies on the order only after it has seen proof.

const (
	// proofKeys is how many ascending keys at the start of a listing prove that the server sorts. It is one page, which costs one request.
	proofKeys = 1000
	// passKeys is how many keys a walk takes from one pass over an unsorted listing. It holds at most twice as many.
	passKeys = 100_000
)

var errOrderChanged = errors.New("the S3 server has listed sorted keys at first, and unsorted keys later: try again")

// List implements Store.
func (b *Bucket) List(ctx context.Context, dir string) (all []Entry, err error) {
	err = b.list(ctx, dir, "", func(e Entry) bool { all = append(all, e); return true })
	if err != nil {
		return nil, err
	}
	return all, nil
}

// Walk implements Store. If the server does not sort, it reads the whole listing of dir for each passKeys keys.
func (b *Bucket) Walk(ctx context.Context, dir, after string, fn func(Entry) bool) error {
	for !b.sorts.Load() {
		least, complete, err := b.leastKeys(ctx, dir, after, passKeys)
		if err != nil {
			return err
		}
		for _, e := range least {
			if !fn(e) {
				return nil
			}
			after = e.Key
		}
		if complete {
			return nil
		}
	}
	return b.walkSorted(ctx, dir, after, fn)
}

// leastKeys returns up to limit keys that follow a key, in ascending order. complete reports that no other key follows them.
// It ends early if the listing proves that the server sorts.
func (b *Bucket) leastKeys(ctx context.Context, dir, after string, limit int) (least []Entry, complete bool, err error) {
	complete = true
	trim := func() {
		slices.SortFunc(least, func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
		if len(least) > limit {
			least, complete = least[:limit], false
		}
	}
	last, listed, ascending := "", 0, true
	err = b.list(ctx, dir, "", func(e Entry) bool {
		ascending = ascending && e.Key > last
		last = e.Key
		listed++
		if e.Key > after {
			least = append(least, e)
		}
		if len(least) == 2*limit {
			trim()
		}
		if ascending && listed == proofKeys {
			b.sorts.Store(true)
			complete = false
			return false
		}
		return true
	})
	trim()
	return least, complete, err
}

func (b *Bucket) walkSorted(ctx context.Context, dir, after string, fn func(Entry) bool) error {
	last, ascending := "", true
	err := b.list(ctx, dir, after, func(e Entry) bool {
		ascending = e.Key >= last
		last = e.Key
		return ascending && (e.Key <= after || fn(e))
	})
	if !ascending {
		b.sorts.Store(false)
		return errOrderChanged
	}
	return err
}

// list calls fn for the keys below dir in the server's order, until fn returns false. The server may skip the keys up to startAfter.
func (b *Bucket) list(ctx context.Context, dir, startAfter string, fn func(Entry) bool) error {
	options := minio.ListObjectsOptions{Prefix: b.prefix + dir + "/", Recursive: true}
	if startAfter != "" {
		options.StartAfter = b.prefix + startAfter
	}
	for o := range b.client.ListObjectsIter(ctx, b.name, options) {
		if o.Err != nil {
			return b.explain(o.Err)
		}
		key, ok := strings.CutPrefix(o.Key, b.prefix)
		if ok && key != "" && !strings.HasSuffix(key, "/") && !fn(Entry{Key: key, Size: o.Size, Modified: o.LastModified}) {
			return nil
		}
	}
	return b.explain(ctx.Err()) // the iterator ends silently with its context, and half a listing would mislead a prune
}
