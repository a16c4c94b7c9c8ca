package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/translate"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

var errFarExpiry = errors.New("it has an expiry in the years 3921 to 4060, which an import from a pipe reserves for itself. Import from a file instead")

// writer is the visitor that imports.
//
// Invariant: at most one of loader and sender has unacknowledged writes.
type writer struct {
	plan
	loader  *bulkload.Loader
	loading bool
	sender  sender
	note    func(string)
	lasting int64  // keys of RDB files that never expire
	merge   *merge // nil without a ledger

	shiftedKeys, shiftedFields bool
	far                        bool // a real expiry lies among the shifted times
}

func newWriter(ctx context.Context, r *run, p plan) *writer {
	o := bulkload.Options{Notice: r.notice, Ledger: r.Ledger}
	if p.shift != nil {
		o.Expiry = p.shift.Away
	}
	w := &writer{plan: p, loader: bulkload.New(ctx, r.target, o), sender: newSender(ctx, r.target), note: r.note}
	if r.Ledger != nil {
		w.merge = newMerge(ctx, r.Ledger, p)
	}
	return w
}

// see notes an expiry that is about to be shifted.
func (w *writer) see(ms int64, shifted *bool) {
	_, far := w.shift.Back(ms)
	*shifted, w.far = *shifted || ms <= w.shift.Near, w.far || far
}

func (w *writer) record(file string, r rdb.Record) error {
	if err := w.flushCommands(); err != nil {
		return err
	}
	if w.merge != nil && r.Kind == rdb.KindLibrary {
		return w.merge.addLibrary(file, r)
	}
	if w.shift != nil && r.Value != nil {
		if r.ExpiresAt != 0 {
			w.see(r.ExpiresAt, &w.shiftedKeys)
		}
		for i := range r.Value.Elements {
			if ms := r.Value.Elements[i].ExpireAt; ms != 0 {
				w.see(ms, &w.shiftedFields)
			}
		}
	}
	if w.far {
		return fmt.Errorf("%s: key %.200q: %w", file, r.Key, errFarExpiry)
	}
	if r.Kind == rdb.KindKey && r.First && r.ExpiresAt == 0 && (len(r.Value.Elements) == 0 || r.Value.Elements[0].ExpireAt == 0) {
		w.lasting++
	}
	w.loading, r.DB = true, w.places.of(r.DB)
	if err := w.loader.Add(r); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

func (w *writer) command(c command) error {
	if w.shift == nil {
		return fmt.Errorf("%s: it follows an RDB that is not marked as the start of an AOF. Save the input to a file, and import that file", c)
	}
	if w.loading {
		if err := w.loader.Flush(); err != nil {
			return err
		}
		w.loading = false
	}
	args, lost, err := translate.Command(c.args)
	if err != nil {
		return fmt.Errorf("%s: %w", c, err)
	}
	if w.note(lost); args == nil || w.places != nil && w.places.swap(args) {
		return nil
	}
	if args = w.shifted(args); w.far {
		return fmt.Errorf("%s: %w", c, errFarExpiry)
	}
	if db, index := destination(args); index > 0 {
		args = slices.Clone(args)
		args[index] = []byte(strconv.Itoa(w.places.of(db)))
	}
	if w.merge != nil {
		return w.merge.add(&w.sender, c, args)
	}
	return w.sender.add(c, w.places.of(c.db), args)
}

func (w *writer) flushCommands() error {
	if w.merge != nil {
		return w.merge.flush(&w.sender)
	}
	return w.sender.flush()
}

// mergeLibraries gives the target the libraries that the files of a merge have at their end.
func (w *writer) mergeLibraries() error {
	if w.merge == nil {
		return nil
	}
	for _, library := range w.merge.libraries.All() {
		if err := w.loader.Add(rdb.Record{Kind: rdb.KindLibrary, Source: []byte(library.Source)}); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) shifted(args [][]byte) [][]byte {
	shifted := &w.shiftedKeys
	if name := args[0]; name[0]|0x20 == 'h' || resp.EqualFold(name, "restore") || resp.EqualFold(name, "restore-asking") {
		shifted = &w.shiftedFields // the pass over the fields includes the keys
	}
	return w.shift.Conditional(translate.MapExpiries(args, w.started.UnixMilli(), func(ms int64) int64 {
		w.see(ms, shifted)
		return w.shift.Away(ms)
	}))
}

// finish waits for all writes. It is called also after an error, so that the counts are final.
func (w *writer) finish() error {
	err := w.loader.Flush()
	if closing := w.loader.Close(); err == nil {
		err = closing
	}
	if err != nil {
		return err
	}
	return w.flushCommands()
}
