package acl

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/resp"
)

// Denial is a refused command or a failed login. Its fields are those of ACL LOG.
type Denial struct {
	Reason  string // command, key, channel, database or auth
	Context string // toplevel, multi or lua
	Object  string // the name of the command, key, channel or database
	User    string
}

// A denial is merged with an equal one among the latest mergeAmong entries, if that is at most mergeWithin old.
const (
	mergeAmong  = 10
	mergeWithin = time.Minute
)

// maxLogged limits each name in an entry, since a client needs no rights to make entries. Longer names are cut.
const maxLogged = 4 << 10

// Log is ACL LOG. Any goroutine may use it. The zero value is an empty log.
type Log struct {
	mu      sync.Mutex
	entries []logEntry // the latest last
	nextID  int64      // Reset keeps it, so a client can tell the entries that it has seen
}

type logEntry struct {
	Denial
	id, count int64
	first, at time.Time // of the first and the latest denial
	client    string
}

// Add records that a denial happened count times. client is the line of CLIENT LIST. The oldest entries beyond maxLen are dropped.
func (l *Log) Add(d Denial, count int64, client string, now time.Time, maxLen int) {
	d.Object, d.User = shorten(d.Object), shorten(d.User)
	l.mu.Lock()
	defer l.mu.Unlock()
	entry := logEntry{Denial: d, id: l.nextID, count: count, first: now, at: now, client: shorten(client)}
	for i := len(l.entries) - 1; i >= max(len(l.entries)-mergeAmong, 0); i-- {
		if old := &l.entries[i]; old.Denial == d && now.Sub(old.at) <= mergeWithin {
			entry.id, entry.count, entry.first = old.id, old.count+count, old.first
			l.entries = slices.Delete(l.entries, i, i+1)
			break
		}
	}
	l.entries, l.nextID = append(l.entries, entry), max(l.nextID, entry.id+1)
	excess := max(len(l.entries)-maxLen, 0)
	clear(l.entries[:excess])
	l.entries = l.entries[excess:]
}

func shorten(name string) string { return strings.Clone(name[:min(len(name), maxLogged)]) }

// Reset empties the log.
func (l *Log) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

// Reply returns the latest n entries, the latest first.
func (l *Log) Reply(n int64, now time.Time) resp.Value {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []resp.Value
	for _, e := range slices.Backward(l.entries) {
		if int64(len(all)) >= n {
			break
		}
		var f resp.Fields
		f.Int("count", e.count)
		f.Text("reason", e.Reason)
		f.Text("context", e.Context)
		f.Text("object", e.Object)
		f.Text("username", e.User)
		f.Add("age-seconds", resp.Double(float64(max(now.Sub(e.at).Milliseconds(), 0))/1000))
		f.Text("client-info", e.client)
		f.Int("entry-id", e.id)
		f.Int("timestamp-created", e.first.UnixMilli())
		f.Int("timestamp-last-updated", e.at.UnixMilli())
		all = append(all, resp.Map(f...))
	}
	return resp.Array(all...)
}
