package dynamo

import "github.com/rondokv/rondo/engine/object"

// Estimates of the memory that a write takes.
const (
	appliedCost = 200 // bytes for a change in the view
	storedCost  = 200 // bytes for a row in the lists of a batch
	sentCost    = 300 // bytes for a row in the lists of a message

	storedCopies = 4 // of an element: encoded, in the write buffer, in the log's batch, and in the log's queue
	sentCopies   = 2 // of any row: encoded, and in a frame
)

// limitMemory puts the next load and evaluation of a request under a budget. Expiry and eviction have none, since they free memory.
func (r *call) limitMemory(hasRoom func(bytes int) bool) {
	if r.exec.budget.HasRoom, r.steps.Budget = hasRoom, &r.exec.budget; r.Aside {
		r.exec.budget.HasRoom = nil
	}
}

// admitWrite asks the budget for the memory to store the rows that the last Step has changed, and to send them if there are other replicas.
// It is the last point at which the operation can be refused: replicas take whatever their primary has stored.
func (r *call) admitWrite(reads *object.ReadSet, sent bool) error {
	x, keys := &r.exec, reads.Keys
	if len(keys) < len(x.View.Keys) {
		keys = r.Op.Reads().Keys // it has found more
	}
	var count, elementBytes, stringBytes int
	for i := range x.View.Keys {
		k := &x.View.Keys[i]
		if k.Dirty() {
			count, stringBytes = count+1, stringBytes+len(k.Row.Value.Bytes)
		}
		for j := range k.Elements {
			if e := &k.Elements[j]; e.Dirty() {
				n := 1
				if e.Sub[0] == object.SubZSetMember {
					n++ // its row in the index by score
				}
				count, elementBytes = count+n, elementBytes+n*(object.RowKeyLen(keys[i])+len(e.Sub)+e.Row.EncodedLen())
			}
		}
	}
	need := count*storedCost + elementBytes*storedCopies + stringBytes // the store takes a large string in pieces
	if sent {
		need += count*sentCost + (elementBytes+stringBytes)*sentCopies
	}
	x.budget.Take(need)
	return x.budget.Err()
}
