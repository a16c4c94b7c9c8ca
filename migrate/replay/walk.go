package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/dumpfile"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/migrate/translate"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/aof"
	"github.com/rondokv/rondo/resp/rdb"
)

// maxTransactionBytes limits the memory of the commands that wait for their EXEC. A larger transaction is an error.
const maxTransactionBytes = 2 << 30

// ErrTruncated says that the last file ends inside a command or a transaction, which Options.AllowTruncated would accept.
var ErrTruncated = errors.New("the file is truncated")

// command is a command of an AOF, and where it stands.
type command struct {
	args   [][]byte
	db     int
	file   string
	offset int64
}

func (c command) String() string {
	return fmt.Sprintf("%s: offset %d, %s in database %d", c.file, c.offset, translate.Describe(c.args), c.db)
}

func sizeOf(args [][]byte) (bytes int64) {
	const overhead = 32
	for _, arg := range args {
		bytes += int64(len(arg)) + overhead
	}
	return bytes
}

// visitor gets the content of the files in order. It gets no SELECT, MULTI or EXEC, and nothing of a transaction without an EXEC.
// Its errors say where they happened.
type visitor interface {
	record(file string, r rdb.Record) error
	command(c command) error
}

// walk reads all files once. It calls progress with the stored bytes that it has read.
func (r *run) walk(ctx context.Context, v visitor, skip func(selection.Unsupported), progress func(bytes int64)) error {
	var done int64
	lookalikes := map[string]bool{}
	for i, f := range r.input.Files {
		content, err := f.Content()
		if err != nil {
			return err
		}
		w := walker{ctx: ctx, visitor: v, content: content, file: f.Name, progress: func(bytes int64) { progress(done + bytes) }}
		w.skip, w.skipped = r.Selection.Skipper(skip), map[filterKey]bool{}
		w.selected = r.Selection.Has
		w.lookalikes = lookalikes
		if content.Compression != "" {
			w.file += " (decompressed)" // offsets count the decompressed bytes
		}
		err = w.all()
		content.Close()
		done += f.Size
		if err == nil {
			continue
		}
		var cut *truncation
		switch {
		case !errors.As(err, &cut):
			return err
		case ctx.Err() != nil: // the signal has also ended the writer of the pipe
			return context.Cause(ctx)
		case i < len(r.input.Files)-1:
			return fmt.Errorf("%s: the file is truncated %w, and other files follow it. Copy it again", w.file, cut)
		case !r.AllowTruncated:
			return fmt.Errorf("%s: %w %w. Copy it again. If the server crashed while it wrote the file, use --allow-truncated to import everything before that offset",
				w.file, ErrTruncated, cut)
		}
		r.summary.Truncated = true
		r.note(fmt.Sprintf("%s is truncated %s. Nothing from that offset on is imported.", w.file, cut))
	}
	return nil
}

// truncation is the error of a file that ends too early.
type truncation struct {
	inside string
	offset int64
}

func (t *truncation) Error() string {
	return fmt.Sprintf("inside the %s at offset %d", t.inside, t.offset)
}

// walker reads one file.
type walker struct {
	ctx      context.Context
	visitor  visitor
	content  *dumpfile.Content
	file     string
	progress func(bytes int64)
	reported int64
	skip     func(db int, key []byte, typeName string) bool
	skipped  map[filterKey]bool
	selected func(db int, key string) bool
	// lookalikes has the names of the skipped keys, of this file and earlier files, whose types share commands with types of Rondo.
	// It ignores their databases, which SWAPDB changes.
	lookalikes map[string]bool

	db   int
	open *transaction // nil outside MULTI
}

type transaction struct {
	offset   int64
	commands []command
	bytes    int64
}

// endMark follows the RDB when redis-cli --rdb writes to a pipe, from which it cannot remove the master's mark.
var endMark = regexp.MustCompile(`^[0-9a-f]{40}$`)

func (w *walker) all() (err error) {
	var offset int64
	if w.content.BeginsWithRDB() {
		if offset, err = w.snapshot(); err != nil {
			return err
		}
		if rest, err := w.content.Peek(41); errors.Is(err, io.EOF) && endMark.Match(rest) {
			return w.tick()
		}
	}
	if err := w.commands(aof.NewReaderAt(w.content.Reader, offset)); err != nil {
		return err
	}
	return w.tick()
}

// tick reports progress and notices the end of the context, once for each read from the file.
func (w *walker) tick() error {
	if stored := w.content.Stored(); stored != w.reported {
		w.reported = stored
		w.progress(stored)
	}
	return context.Cause(w.ctx)
}

// snapshot reads an RDB, and returns its length.
func (w *walker) snapshot() (int64, error) {
	f := rdb.NewFile(w.content.Reader)
	defer f.Close()
	f.SkipUnsupported(w.skipKey)
	for {
		record, err := f.Next()
		if err == io.EOF { //nolint:errorlint // an error that wraps io.EOF is not the end of the RDB
			return f.Offset(), nil
		}
		if err != nil {
			return 0, fmt.Errorf("%s: %w", w.file, bulkload.AdviseSkipping(err))
		}
		if err := w.visitor.record(w.file, record); err != nil {
			return 0, err
		}
		if err := w.tick(); err != nil {
			return 0, err
		}
	}
}

// mostLookalikes limits walker.lookalikes. At the limit, any key may be a skipped key.
const mostLookalikes = 1 << 20

func (w *walker) skipKey(db int, key []byte, typeName string) bool {
	alike := typeName == rdb.BitmapName || typeName == rdb.ExpiringSetName
	if alike && w.selected(db, string(key)) && len(w.lookalikes) < mostLookalikes {
		w.lookalikes[string(key)] = true
	}
	return w.skip(db, key, typeName)
}

// namesLookalike reports whether a command may use a skipped key as if it were empty. A SETBIT would create a part of a bitmap.
func (w *walker) namesLookalike(c command) bool {
	if len(w.lookalikes) == 0 {
		return false
	}
	read, written := translate.Keys(c.args)
	return slices.ContainsFunc(slices.Concat(read, written), func(key string) bool { return w.lookalikes[key] || len(w.lookalikes) == mostLookalikes })
}

func (w *walker) commands(r *aof.Reader) error {
	for {
		args, err := r.Next()
		end, cut := errors.Is(err, io.EOF), errors.Is(err, aof.ErrTruncated)
		switch {
		case (end || cut) && w.open != nil:
			return &truncation{"transaction", w.open.offset}
		case cut:
			return &truncation{"command", r.Offset()}
		case end:
			return nil
		case errors.Is(err, aof.ErrMalformed):
			return fmt.Errorf("%s: %w. The file is damaged: copy it again. Or run redis-check-aof --fix on a copy, which drops everything from the damage on", w.file, err)
		case err != nil:
			return fmt.Errorf("%s: %w", w.file, err)
		}
		if err := w.take(command{args: args, db: w.db, file: w.file, offset: r.Start()}); err != nil {
			return err
		}
		if err := w.tick(); err != nil {
			return err
		}
	}
}

type filterKey struct {
	db   int
	name string
}

// skipsFilter reports whether the commands on a Bloom filter are left out. It lists the key once, unless the file has very many filters.
func (w *walker) skipsFilter(k filterKey) bool {
	const mostRemembered = 100_000
	skips := w.skipped[k] || w.skip(k.db, []byte(k.name), rdb.BloomName)
	if len(w.skipped) < mostRemembered {
		w.skipped[k] = skips
	}
	return skips
}

func (w *walker) take(c command) error {
	switch name := c.args[0]; {
	case resp.EqualFold(name, "select"):
		db, ok := database(c.args[len(c.args)-1])
		if !ok || len(c.args) != 2 {
			return fmt.Errorf("%s: the argument is not the number of a database", c)
		}
		w.db = db
	case resp.EqualFold(name, "multi"):
		if w.open != nil {
			return fmt.Errorf("%s: the MULTI at offset %d has no EXEC. The file is damaged", c, w.open.offset)
		}
		w.open = &transaction{offset: c.offset}
	case resp.EqualFold(name, "exec"):
		if w.open == nil {
			return fmt.Errorf("%s: there is no MULTI before it. The file is damaged", c)
		}
		for _, queued := range w.open.commands {
			if err := w.visitor.command(queued); err != nil {
				return err
			}
		}
		w.open = nil
	case translate.ChangesFilter(c.args) && w.skipsFilter(filterKey{c.db, string(c.args[1])}):
	case w.namesLookalike(c):
		return fmt.Errorf("%s: it may need a bitmap or a set that was skipped. Import the running server, or its RDB file", c)
	case w.open == nil:
		return w.visitor.command(c)
	default:
		w.open.commands = append(w.open.commands, c)
		if w.open.bytes += sizeOf(c.args) + 64; w.open.bytes > maxTransactionBytes {
			return fmt.Errorf("%s: the transaction at offset %d has over 2 GiB. Run BGREWRITEAOF on the source, or import an RDB file", w.file, w.open.offset)
		}
	}
	return nil
}
