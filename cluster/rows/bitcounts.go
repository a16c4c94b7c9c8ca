package rows

import (
	"cmp"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// loadBitCounts walks the pages of a run with object.BitCounts, and notes their descriptions in k.Runs. It copies no page.
func (key Key) loadBitCounts(r *object.Run) (err error) {
	k, bitCounts := key.state, new(object.BitCounts)
	k.Look(key.host.Now())
	if k.Row.HasElements && k.Row.Packed == nil { // pages are never packed
		err = key.scan(elementcache.Range{Owner: key.rowKey(nil), From: r.From, To: r.To}, func(sub []byte, e *object.ElementRow) bool {
			if k.Shows(e) {
				bitCounts.Add(sub, e.Value)
			}
			return true
		})
	}
	key.budget.Take(len(bitCounts.Pages) * describedCost)
	k.Runs = append(k.Runs, object.Run{From: r.From, To: r.To, BitCounts: bitCounts})
	return cmp.Or(err, key.budget.Err())
}
