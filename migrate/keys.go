package migrate

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"sync"

	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp/rdb"
)

// KeyOptions are the choices for Keys. Notice and Progress must be set.
type KeyOptions struct {
	bulkload.Options
	AllowEviction bool
	Progress      func(bulkload.Counts)
}

// Keys loads the keys of the RDB file that write produces into a target that is in use. The target's other keys and its function libraries
// stay as they are. The counts are valid after an error too.
func Keys(ctx context.Context, write func(context.Context, io.Writer) error, target *endpoint.Server, o KeyOptions) (bulkload.Counts, error) {
	eviction, err := newEvictionWatch(ctx, target, o.AllowEviction, o.Notice)
	if err != nil {
		return bulkload.Counts{}, err
	}
	in, out := io.Pipe()
	var writer sync.WaitGroup
	defer writer.Wait()
	defer in.Close()
	writer.Go(func() { _ = out.CloseWithError(write(ctx, out)) }) // it never fails

	loader := bulkload.New(ctx, target.Shards()[0], o.Options)
	err = addKeys(loader, in, o.Progress)
	if err = cmp.Or(err, loader.Close()); err == nil {
		err = eviction.check(ctx)
	}
	return loader.Counts(), err
}

func addKeys(loader *bulkload.Loader, in io.Reader, progress func(bulkload.Counts)) error {
	file := rdb.NewFile(bufio.NewReader(in))
	defer file.Close()
	for {
		r, err := file.Next()
		if err == io.EOF { //nolint:errorlint // an error that wraps io.EOF is a truncated file
			return nil
		}
		if err == nil && r.Kind == rdb.KindKey {
			err = loader.Add(r)
		}
		if err != nil {
			return err
		}
		progress(loader.Counts())
	}
}
