package command

import (
	"math"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// ParseDB reads the number of a database, of which there are so many; 0: object.DefaultDBs.
func ParseDB(arg []byte, databases int) (uint8, resp.Error) {
	n, ok := resp.ParseInt(arg)
	switch {
	case !ok:
		return 0, resp.ErrNotInteger
	case n < math.MinInt32 || n > math.MaxInt32:
		return 0, resp.NotInRange(math.MinInt32, math.MaxInt32)
	case n < 0 || n >= int64(max(databases, object.DefaultDBs)):
		return 0, resp.ErrDBIndex
	}
	return uint8(n), ""
}
