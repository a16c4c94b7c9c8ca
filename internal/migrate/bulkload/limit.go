package bulkload

import (
	"fmt"
	"strconv"

	"github.com/rondokv/rondo/resp/rdb"
)

// The range of Rondo's proto-max-bulk-len, whose default is lower than Redis's.
const leastBulkLimit, greatestBulkLimit = 1 << 20, 512 << 20

// fits reports whether the target takes a string or an argument of n bytes, and ends the load if it does not. A longer argument would only
// close the connection, which looks like a fault of the network.
func (l *Loader) fits(key name, n int) bool {
	if n <= leastBulkLimit {
		return true
	}
	const setting = "proto-max-bulk-len"
	if n > greatestBulkLimit {
		l.fail(fmt.Errorf("%s: a string or an element has over 512 MB, which Rondo cannot store\nsplit or delete it on the source, and import again", key))
	} else if n > l.bulkLimit {
		// If the target does not answer this, it checks the length itself.
		limit, err := strconv.Atoi(l.target.Client(0).ConfigGet(l.ctx, setting).Val()[setting])
		if l.bulkLimit = limit; err == nil && n > limit {
			l.fail(fmt.Errorf("%s: a string or an element is longer than the target's %s of %d bytes\nrun CONFIG SET %s 512mb on the target, and import again",
				key, setting, limit, setting))
		}
	}
	return l.err() == nil
}

// longestElement returns the length of the longest name or value in a part of a collection.
func longestElement(v *rdb.Value) (n int) {
	for _, e := range v.Elements {
		n = max(n, len(e.Name), len(e.Value))
	}
	if v.Stream != nil {
		for _, e := range v.Stream.Entries {
			for _, f := range e.Fields {
				n = max(n, len(f))
			}
		}
	}
	return n
}
