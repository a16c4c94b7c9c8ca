package script

import (
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

// The payload of FUNCTION DUMP is that of Redis 7.0, so that libraries can be taken from there and back. Each library is this byte and
// its source as a string of package rdb.
const dumpFunction = 0xf5

// appendPayload appends the libraries of a catalog as FUNCTION DUMP returns them.
func appendPayload(out []byte, s *catalog.Snapshot) []byte {
	start := len(out)
	for _, source := range s.All(catalog.Libraries) {
		out = rdb.AppendText(append(out, dumpFunction), source)
	}
	return rdb.AppendFooter(out, start, rdb.VersionRedis70)
}

// readPayload returns the sources of the libraries in a payload.
func readPayload(payload []byte) (sources []string, _ resp.Error) {
	in, err := rdb.Open(payload, max(len(payload), catalog.MaxBytes))
	if err != nil {
		return nil, resp.ErrPayloadFooter
	}
	for in.Len() > 0 {
		kind, source := in.Byte(), in.Text()
		if in.Err() != nil || kind != dumpFunction {
			return nil, "ERR given type is not a function"
		}
		sources = append(sources, string(source))
	}
	return sources, ""
}
