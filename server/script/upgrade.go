package script

import (
	"encoding/binary"
	"fmt"

	"github.com/rondokv/rondo/cluster/catalog"
)

// Versions without a catalog store and send all libraries as one set, and take over any set with a later stamp:
//
//	set = stamp u64, as catalog.Stamp | payload of FUNCTION DUMP

// ExportSet returns the libraries for a node without a catalog.
func (l *Libraries) ExportSet() []byte {
	s := l.catalog.Snapshot()
	return appendPayload(binary.BigEndian.AppendUint64(nil, uint64(s.Latest(catalog.Libraries))), s)
}

// SetStamp returns the stamp of a set; 0 if it is too short.
func SetStamp(set []byte) catalog.Stamp {
	if len(set) < 8 {
		return 0
	}
	return catalog.Stamp(binary.BigEndian.Uint64(set))
}

// ImportSet replaces all libraries with a set from a version without a catalog, unless they have changed since the set's stamp.
func (l *Libraries) ImportSet(set []byte) error {
	sources, bad := readPayload(set[min(8, len(set)):])
	if bad != "" {
		return fmt.Errorf("read a set of libraries: %w", bad)
	}
	named := make(map[string]string, len(sources))
	for _, source := range sources {
		name, _, bad := libraryHeader(source)
		if bad != "" {
			return fmt.Errorf("read a set of libraries: %w", bad)
		}
		named[name] = source
	}
	return l.catalog.Import(catalog.Libraries, SetStamp(set), named)
}
