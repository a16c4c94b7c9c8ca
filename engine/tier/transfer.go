package tier

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// upload stores a table as an object, and replaces it by its stub. Only Object and RowBytes of the stub are set.
func (t *Tier) upload(ctx context.Context, name string, stub Stub) error {
	f, err := t.fs.Open(name, vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	stub.Size = info.Size()
	key, hash := objectKey(t.store, stub.Object), sha256.New()
	err = t.client.Put(ctx, key, stub.Size, io.TeeReader(io.NewSectionReader(f, 0, stub.Size), hash))
	if err == nil {
		err = t.compareEnd(ctx, f, stub)
	}
	if errors.Is(err, ErrUnreachable) {
		return fmt.Errorf("upload %s: %w", name, unreachable(err))
	} else if err != nil {
		return fmt.Errorf("upload %s: %s", name, err.Error()) // a missing directory of the tier must not look like a compacted table
	}
	hash.Sum(stub.SHA256[:0])
	err = writeDraft(t.site.FS, name, io.MultiReader(io.NewSectionReader(f, stub.RowBytes, stub.Size-stub.RowBytes), bytes.NewReader(stub.trailer())))
	if err != nil {
		return err
	}
	return t.fs.replace(name, stub)
}

// compareEnd proves that a new object is complete and readable. The storage has checked its bytes on arrival.
func (t *Tier) compareEnd(ctx context.Context, table io.ReaderAt, stub Stub) error {
	n := min(stub.Size, pageBytes)
	local, remote := make([]byte, n), make([]byte, n)
	_, err := table.ReadAt(local, stub.Size-n)
	if err == nil {
		err = t.client.ReadAt(ctx, objectKey(t.store, stub.Object), remote, stub.Size-n)
	}
	if err == nil && !bytes.Equal(local, remote) {
		return errors.New("an uploaded object was different when it was read back: check the storage")
	}
	return err
}

// Fill replaces a stub by its table, and does nothing with other files. A wrong checksum is ErrMissing. REQUIRES: one call at a time for a name.
func (t *Tier) Fill(ctx context.Context, name string) error {
	stub, is, err := ReadStub(t.site.FS, name)
	if err != nil || !is {
		return err
	}
	f, err := t.fs.Open(name, vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	defer f.Close()
	hash := sha256.New()
	err = writeDraft(t.site.FS, name, io.TeeReader(cancellable{ctx, f}, hash))
	if err != nil {
		return fmt.Errorf("download %s: %w", name, err)
	}
	if !bytes.Equal(hash.Sum(nil), stub.SHA256[:]) {
		return errors.Join(fmt.Errorf("%s has a wrong checksum: run rondo admin scrub (%w)", name, ErrMissing), t.site.FS.Remove(name+draftSuffix))
	}
	return t.fs.replace(name, Stub{})
}

type cancellable struct {
	ctx context.Context
	r   io.Reader
}

func (c cancellable) Read(p []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}
	return c.r.Read(p)
}
