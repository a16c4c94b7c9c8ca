package engine

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/verify"
	"github.com/rondokv/rondo/internal/tier"
)

// uncachedFS reads remote tables past the cache of the tier, and past what a scan has read ahead.
type uncachedFS struct {
	vfs.FS
	tier *tier.Tier
}

// Open implements vfs.FS.
func (fs uncachedFS) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) {
	fs.tier.DropReadAhead(name)
	return fs.FS.Open(name, vfs.SequentialReadsOption)
}

// missingTables finds the tables whose objects are missing, for one scrub.
type missingTables struct {
	tables *tableSet
	known  map[string]bool // the missing tables that were found so far
}

// widen adds the missing tables that reach into some spans. No cut can end inside such a table.
func (m *missingTables) widen(spans []object.Span) ([]object.Span, error) {
	if len(spans) == 0 || m.tables.Tier == nil {
		return spans, nil
	}
	live, err := m.tables.List()
	checked := map[string]bool{}
	for grown := true; grown && err == nil; {
		grown = false
		for _, t := range live {
			if checked[t.Name] || !endsInside(t, spans) || !m.tables.Remote(t.Name) {
				continue
			}
			checked[t.Name] = true
			switch err := m.probe(t.Name); {
			case errors.Is(err, tier.ErrMissing):
				m.known[t.Name], grown = true, true
				spans = object.JoinSpans(append(spans, t.Spans...))
			case errors.Is(err, ErrUnreachable):
				return nil, err
			}
		}
	}
	return spans, err
}

// probe reads the last block of a table's rows.
func (m *missingTables) probe(name string) error {
	if m.known[name] {
		return tier.ErrMissing
	}
	f, err := verify.OpenTable(uncachedFS{m.tables.FS, m.tables.Tier}, name, m.tables.Options)
	if err != nil {
		return err
	}
	defer f.Close()
	rows, _, err := f.Blocks()
	if len(rows) == 0 {
		return err
	}
	return f.Check(rows[len(rows)-1])
}
