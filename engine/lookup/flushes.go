package lookup

import (
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// Flushes collects the tables of Pebble's flushes for Tables.Update. Pebble's EventListener must call Begin and End. The zero value is ready for use.
type Flushes struct {
	mu      sync.Mutex // after Pebble's mutex
	running bool
	begun   uint64
	// While exact is set, tables are all the flushed tables that the view lacks, the oldest first.
	exact  bool
	tables []pebble.TableInfo
	added  int // tables since the last listing
}

// mostAdded is after how many flushed tables the tree is listed again. The view learns of compactions only by a listing.
const mostAdded = 64

// Begin is for EventListener.FlushBegin.
func (f *Flushes) Begin(pebble.FlushInfo) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running = true
	f.begun++
}

// End is for EventListener.FlushEnd.
func (f *Flushes) End(info pebble.FlushInfo) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running = false
	f.added += len(info.Output)
	if info.Ingest || info.Err != nil && len(info.Output) > 0 || f.added > mostAdded {
		f.exact = false
	}
	if f.exact {
		f.tables = append(f.tables, info.Output...)
	}
}

// restart calls list, and collects the flushes that follow. A flush that overlaps the call may be in the list or not, so the next take fails.
func (f *Flushes) restart(list func()) {
	f.mu.Lock()
	running, begun := f.running, f.begun
	f.mu.Unlock()
	list()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.exact, f.tables, f.added = !running && f.begun == begun, nil, 0
}

// take returns the tables since the last take or restart, if they are known.
func (f *Flushes) take() (tables []pebble.TableInfo, exact bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	tables, f.tables = f.tables, nil
	return tables, f.exact
}
