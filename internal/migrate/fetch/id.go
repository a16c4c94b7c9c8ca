package fetch

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/resp/rdb"
)

// ID returns a reply that is the id of a stream's entry.
func ID(reply any) (id rdb.ID, ok bool) {
	first, second, _ := strings.Cut(Text(reply), "-")
	ms, err := strconv.ParseUint(first, 10, 64)
	seq, err2 := strconv.ParseUint(second, 10, 64)
	return rdb.ID{Ms: ms, Seq: seq}, err == nil && err2 == nil
}

// IDText returns an id as commands take it.
func IDText(id rdb.ID) string { return fmt.Sprintf("%d-%d", id.Ms, id.Seq) }

// NextID returns the id after the given one, since Redis 5 has no exclusive ranges.
func NextID(id rdb.ID) (after rdb.ID, exists bool) {
	if id.Seq < math.MaxUint64 {
		return rdb.ID{Ms: id.Ms, Seq: id.Seq + 1}, true
	}
	return rdb.ID{Ms: id.Ms + 1}, id.Ms < math.MaxUint64
}
