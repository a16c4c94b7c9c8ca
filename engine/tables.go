package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/verify"
	"github.com/rondokv/rondo/internal/tier"
)

type tableSet struct {
	layout.Tables
	edges    *cutEdges
	excised  func() // called after each excision
	suspects *suspects
}

// endsInside reports whether a cut of one of the spans would end inside a table.
func endsInside(t layout.Table, spans []object.Span) bool {
	for _, span := range spans {
		if slices.ContainsFunc(t.Spans, func(part object.Span) bool { return straddles(part, span) }) {
			return true
		}
	}
	return false
}

// straddles reports whether part has keys both inside and outside of span.
func straddles(part, span object.Span) bool {
	_, some := part.Clip(span)
	return some && !(span.Has(part.Lo) && bytes.Compare(part.Hi, span.Hi) <= 0)
}

// cutOut takes a span out of all tables.
func (ts *tableSet) cutOut(span object.Span) error {
	ts.edges.cutting.Lock()
	defer ts.edges.cutting.Unlock()
	defer ts.edges.blocks.Clear()
	err := ts.cuttable(edgeFS{FS: ts.FS, edges: ts.edges, records: true}, span)
	if err != nil {
		return err
	}
	defer ts.excised()
	if err := ts.DB.Excise(context.Background(), pebble.KeyRange{Start: span.Lo, End: span.Hi}); err != nil {
		return fmt.Errorf("engine: cut out rows: %w", err)
	}
	return nil
}

// cuttable reports an error where a table is damaged next to a span. Pebble looks for the rows there when it cuts, and takes a block that it cannot read
// for the end of the table: all rows on that side would go.
func (ts *tableSet) cuttable(fs vfs.FS, span object.Span) error {
	tables, err := ts.List()
	if err != nil {
		return err
	}
	for _, t := range tables {
		for _, part := range t.Spans {
			if !straddles(part, span) {
				continue // it stays as it is, or goes as a whole
			}
			err := ts.readableAround(fs, t.Name, part, span)
			if errors.Is(err, tier.ErrMissing) { // a scrub reports all of the table, which can be cut out
				ts.suspects.renew(ts.FS.PathBase(t.Name))
			}
			if errors.Is(err, tier.ErrMissing) || pebble.IsCorruptionError(err) || isMediaError(err) {
				err = &damagedEdgeError{ts.FS.PathBase(t.Name), err}
			}
			if err != nil {
				return fmt.Errorf("engine: %s cannot be read next to the rows that are cut out: %w", t.Name, err)
			}
		}
	}
	return nil
}

// damagedEdgeError means that a cut would end in a damaged part of a table. A wider cut may succeed. It matches object.ErrCorrupt.
type damagedEdgeError struct {
	table string // without the directory
	cause error
}

func (e *damagedEdgeError) Error() string   { return e.cause.Error() }
func (e *damagedEdgeError) Unwrap() []error { return []error{object.ErrCorrupt, e.cause} }

// readableAround reports an error when the rows cannot be read that a part of a table keeps next to a span.
func (ts *tableSet) readableAround(fs vfs.FS, name string, part, span object.Span) (err error) {
	f, err := verify.OpenTable(fs, name, ts.Options)
	if isNotExist(err) && !ts.Names()[name] {
		return nil // a compaction has read all of it
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if bytes.Compare(part.Lo, span.Lo) < 0 {
		_, err = f.Nearest(span.Lo, true)
	}
	if err == nil && bytes.Compare(span.Hi, part.Hi) < 0 {
		_, err = f.Nearest(span.Hi, false)
	}
	return err
}
