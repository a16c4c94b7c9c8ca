package objectstore

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
)

// singleDeletes is how many keys are deleted at once if the storage takes them only one by one.
const singleDeletes = 8

// Remover deletes many keys. Its functions wrap the methods of a Store in the caller's limits and retries.
type Remover struct {
	// Batch calls Store.RemoveBatch.
	Batch func(ctx context.Context, keys []string) (left []string, _ error)
	// Single calls Store.Remove. It must be safe for concurrent use.
	Single func(ctx context.Context, key string) error
}

// RemoveAll deletes keys in any order, until a function fails. Single gets each key whose deletion no batch has confirmed. So a storage
// may lack batches, and the refusal of a key is always an error of Store.Remove, such as ErrRetained.
func (r Remover) RemoveAll(ctx context.Context, keys []string) (err error) {
	for batch := range slices.Chunk(keys, BatchKeys) {
		if len(batch) > 1 {
			batch, err = r.Batch(ctx, batch)
		}
		if err == nil {
			err = r.removeEach(ctx, batch)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r Remover) removeEach(ctx context.Context, keys []string) error {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(singleDeletes)
	for _, key := range keys {
		g.Go(func() error {
			if err := running.Err(); err != nil {
				return err
			}
			return r.Single(ctx, key)
		})
	}
	return g.Wait()
}
