package export

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
)

// Source is the ring as one connection sees it. Only the goroutine that has called Run calls it. A call may wait as long as a command does.
type Source interface {
	// Libraries returns the sources of all function libraries.
	Libraries() ([]string, error)
	// List returns the function that lists a database, as keyspace.Listing.Next does.
	List(db uint8) func(dst []keyspace.Listed) (keys []keyspace.Listed, more bool, err error)
	// Read runs the operations together, and sets the result of each.
	Read(reads []Read)
	// Stopped returns why the export has to end; nil if it may go on.
	Stopped() error
}

// Read is one operation and its result.
type Read struct {
	Op    *command.Export
	Reply []byte
	Err   error
}

// FinalError marks an error of a Source that another try would meet too.
type FinalError struct{ Err error }

func (e FinalError) Error() string { return e.Err.Error() }
func (e FinalError) Unwrap() error { return e.Err }

// Options are the parameters of Run.
type Options struct {
	Source Source
	// Snapshots replaces List and Read of the Source; nil: the keys are read while they change.
	Snapshots Snapshots
	Client    io.Writer
	SpoolDir  string // for temporary files; empty: that of the system
	Version   string // of Rondo
	Databases int    // how many the Source lists; 0: object.DefaultDBs
}

// Result says how an export has ended.
type Result struct {
	rdb.Written
	// Begun says that the client has got the beginning of the file, so its connection can carry no other reply.
	Begun bool
}

const (
	// patience is how long a read is tried again. Other nodes take over from a dead node within a few seconds.
	patience   = 20 * time.Second
	retryPause = 100 * time.Millisecond

	// A batch has at most batchKeys keys, and fewer if the keys of the batch before suggest more than batchBytes.
	batchKeys  = 128
	batchBytes = 1 << 20
)

// export is one run.
type export struct {
	source Source
	out    *transfer
	spool  spool
	reads  []Read
	batch  int // how many keys the next batch has
}

// Run sends the file that a client has asked for. REQUIRES: r.Check has passed.
func Run(r Request, o Options) (Result, error) { return run(r, o, newTransfer(o.Client, r.format)) }

// WriteFile is Run without the marks of a transfer: o.Client gets only the file.
func WriteFile(format rdb.Format, o Options) (rdb.Written, error) {
	out := newTransfer(o.Client, format)
	out.begun, out.mark = true, ""
	result, err := run(Request{}, o, out)
	return result.Written, withAdvice(err)
}

func run(r Request, o Options, out *transfer) (Result, error) {
	x := &export{source: o.Source, out: out, batch: 1}
	x.spool.dir, x.spool.tick = o.SpoolDir, x.tick
	defer x.spool.close()
	err := errors.Join(x.out.file.Note("rondo-ver", o.Version), x.out.file.Note("ctime", strconv.FormatInt(time.Now().Unix(), 10)))
	if err == nil && !r.noLibrary {
		err = x.libraries()
	}
	if err == nil && !r.noKeys {
		err = x.allKeys(o.Snapshots, max(o.Databases, object.DefaultDBs))
	}
	err = x.out.end(err)
	return Result{Written: x.out.file.Written, Begun: x.out.begun}, err
}

func (x *export) allKeys(snapshots Snapshots, databases int) (err error) {
	if snapshots != nil {
		return x.snapshot(snapshots)
	}
	for db := uint8(0); err == nil && int(db) < databases; db++ {
		err = x.database(db)
	}
	return err
}

// tick is called between any two steps. It keeps the client alive, and returns why the export has to end.
func (x *export) tick() error {
	if err := x.source.Stopped(); err != nil {
		return err
	}
	return x.out.keepAlive()
}

// retry calls step until it succeeds, or has failed for too long.
func (x *export) retry(step func() error) error {
	for began := (time.Time{}); ; time.Sleep(retryPause) {
		if err := x.tick(); err != nil {
			return err
		}
		err := step()
		if err == nil {
			return nil
		}
		if began.IsZero() { // a large key may take long before it fails
			began = time.Now()
		}
		if _, final := errors.AsType[FinalError](err); final || time.Since(began) >= patience {
			return err
		}
	}
}

func (x *export) libraries() error {
	var sources []string
	err := x.retry(func() (err error) {
		sources, err = x.source.Libraries()
		return err
	})
	if err != nil {
		return fmt.Errorf("read the function libraries: %w", err)
	}
	for _, source := range sources {
		if err := x.out.file.Library(source); err != nil {
			return err
		}
	}
	return nil
}

func (x *export) database(db uint8) error {
	next := x.source.List(db)
	var keys []keyspace.Listed
	for more := true; more; {
		err := x.retry(func() (err error) {
			keys, more, err = next(keys)
			return err
		})
		if err != nil {
			return fmt.Errorf("database %d: %w", db, err)
		}
		for len(keys) >= x.batch || !more && len(keys) > 0 {
			n := min(x.batch, len(keys))
			if err := x.keys(db, keys[:n]); err != nil {
				return err
			}
			keys = keys[n:]
		}
	}
	return nil
}

// keys writes a batch of keys.
func (x *export) keys(db uint8, keys []keyspace.Listed) error {
	if err := x.tick(); err != nil {
		return err
	}
	x.reads = x.reads[:0]
	for _, k := range keys {
		x.reads = append(x.reads, Read{Op: command.NewExport(object.KeyRef{DB: db, Name: k.Name}, allRuns(k.Type, firstElements))})
	}
	x.source.Read(x.reads)
	defer clear(x.reads)
	size := 1
	for i := range x.reads {
		size += len(x.reads[i].Reply)
		k := key{export: x, ref: object.KeyRef{DB: db, Name: keys[i].Name}}
		if err := k.write(keys[i].Type, &x.reads[i]); err != nil {
			return fmt.Errorf("key %.100q of database %d: %w", k.ref.Name, db, err)
		}
	}
	x.batch = max(min(batchKeys, 2*x.batch, batchBytes*len(keys)/size), 1)
	return nil
}

// Reply returns the error reply for an export that has failed before the file began.
func Reply(err error) resp.Value { return resp.Error("ERR the export failed: " + explain(err)).Value() }

func explain(err error) string { return withAdvice(err).Error() }

func withAdvice(err error) error {
	if errors.Is(err, rdb.ErrFilter) {
		return fmt.Errorf("%w; add --skip-filters to leave the filters out, and to get a list of them", err)
	}
	if errors.Is(err, rdb.ErrSiblings) {
		return fmt.Errorf("%w; merge the siblings, or use rondo export with --drop-siblings to keep only the newest values, and to list the keys", err)
	}
	if errors.Is(err, rdb.ErrFieldExpiry) {
		return fmt.Errorf("%w; use rondo export with --for redis8, --for valkey9 or --drop-field-ttls", err)
	}
	return err
}
