package backup

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"

	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/tier"
)

// Source reads the files of one copy of a store. If the store has a storage tier, the copy has stubs in place of its cold tables.
// The zero Source reads plain files. It is safe for concurrent use.
type Source struct {
	tier       *tier.Tier // may be nil
	disk       engine.Disk
	retrier    retrier
	background background
}

// NewSource returns the Source for a copy of an open store.
func NewSource(s *engine.Store) *Source {
	return &Source{tier: engine.TierOf(s), disk: engine.NewDisk(s), background: s.Background}
}

// Open returns the whole content of a file.
func (s *Source) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	_, remote, err := s.stub(name)
	if err != nil {
		return nil, err
	}
	if !remote {
		return s.background.open(name)
	}
	f, err := s.tier.FS().Open(name, vfs.SequentialReadsOption)
	if err != nil {
		return nil, err
	}
	return s.background.reader(remoteTable{f, ctx, &s.retrier}), nil
}

// remoteTable reads a table through short outages of the tier.
type remoteTable struct {
	io.ReadCloser
	ctx     context.Context
	retrier *retrier
}

func (t remoteTable) Read(p []byte) (n int, err error) {
	err = t.retrier.do(t.ctx, func() (err error) { n, err = t.ReadCloser.Read(p); return err })
	return n, explainTier(err)
}

// stub returns the size and the checksum of a table that is in the tier. It sends no request.
func (s *Source) stub(name string) (_ File, remote bool, _ error) {
	if s.tier == nil {
		return File{}, false, nil
	}
	return describeStub(name)
}

func describeStub(name string) (_ File, is bool, _ error) {
	stub, is, err := tier.ReadStub(vfs.Default, name)
	return File{Name: filepath.Base(name), Bytes: stub.Size, SHA256: hex.EncodeToString(stub.SHA256[:])}, is, err
}

// fill replaces the stubs in dir by their tables, which the tier compares with their checksums.
func (s *Source) fill(dir string, stubs []File, p *fileReader) error {
	left := totalBytes(stubs)
	for _, f := range stubs {
		if err := s.checkSpace(left); err != nil { // the store uses the disk too
			return err
		}
		if err := s.retrier.do(p.ctx, func() error { return s.tier.Fill(p.ctx, filepath.Join(dir, f.Name)) }); err != nil {
			return explainTier(err)
		}
		left -= f.Bytes
		for rest := f.Bytes; rest > 0; rest -= chunk {
			if err := p.advance(min(rest, chunk)); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkSpace refuses a download that would take the disk's reserve.
func (s *Source) checkSpace(bytes int64) error {
	if free := max(s.disk.Spare(), 0); bytes > free {
		return fmt.Errorf("a local backup must download %s from the storage tier, but only %s of disk space are free: "+
			"back up to a repository with --to", humanize.IBytes(uint64(bytes)), humanize.IBytes(uint64(free)))
	}
	return nil
}

// explainTier adds the next step to an error of the tier.
func explainTier(err error) error {
	switch {
	case errors.Is(err, tier.ErrUnreachable):
		return fmt.Errorf("%w. Make another backup when the tier is back", err)
	case errors.Is(err, tier.ErrMissing):
		return fmt.Errorf("%w. Make another backup after rondo admin scrub has repaired the table", err)
	}
	return err
}
