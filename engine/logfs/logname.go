package logfs

import "sync"

// logNames spares Pebble the fsync of the directory for the name of a new log. Pebble asks for it under its commit lock, and on a
// busy disk all writes would wait for it, for a second and more. The name need only be durable before the first record is, so
// walFile.syncNow syncs it.
//
// Pebble has one handle of the directory for the names of logs only, and others for tables and markers. The handle is recognized
// while Pebble opens, on one goroutine: it is the first one that is synced after the first log was made.
type logNames struct {
	mu     sync.Mutex
	opens  bool         // Pebble is opening
	made   bool         // Pebble has made its first log
	handle *guardedFile // for the names of logs; nil: not known yet, so all handles are synced
}

// opening is called before Pebble opens, which makes new handles.
func (n *logNames) opening() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.opens, n.made, n.handle = true, false, nil
}

// opened is called after Pebble has opened.
func (n *logNames) opened() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.opens = false
}

func (n *logNames) logMade() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.made = n.opens
}

// spares reports whether a directory's handle need not be synced.
func (n *logNames) spares(dir *guardedFile) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.opens && n.made && n.handle == nil {
		n.handle = dir
		return false // sync it this once, for the other new names in the directory
	}
	return n.handle == dir
}

// open reports whether Pebble is opening. Only then does it return errors instead of panicking.
func (n *logNames) open() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.opens
}
