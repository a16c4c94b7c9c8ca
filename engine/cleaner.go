package engine

import "github.com/cockroachdb/pebble/v2"

// promptCleaner deletes obsolete files, and stops Pebble from keeping old logs for reuse. Package logfs reuses none, and on a full disk no
// write comes that would push them out. Pebble has no option for that, but recycles nothing for a cleaner that archives.
type promptCleaner struct {
	pebble.DeleteCleaner
	archiveMarker
}

// archiveMarker has the unexported method that Pebble looks for. The methods of DeleteCleaner hide its other methods.
type archiveMarker struct{ pebble.ArchiveCleaner }
