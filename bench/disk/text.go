package disk

import (
	"math/rand/v2"
	"strconv"
)

// appendRecord appends about 80 bytes of JSON. As in an application's data, names and words repeat, and numbers do not.
func appendRecord(dst []byte, stream *rand.PCG) []byte {
	states := [...]string{"new", "paid", "packed", "shipped", "delivered", "returned", "refunded", "cancelled"}
	cities := [...]string{"Lisbon", "Nairobi", "Osaka", "Toronto", "Lima", "Helsinki", "Mumbai", "Auckland"}
	id, rest := stream.Uint64(), stream.Uint64()
	dst = strconv.AppendUint(append(dst, `{"order":`...), id%1e9, 10)
	dst = append(append(dst, `,"state":"`...), states[rest%8]...)
	dst = append(append(dst, `","city":"`...), cities[rest>>3%8]...)
	dst = strconv.AppendUint(append(dst, `","updated_at":`...), 1_790_000_000+rest>>6%1e7, 10)
	return append(dst, "},"...)
}
