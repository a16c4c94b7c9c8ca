package txn

import (
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
)

// A write that all followers have refused runs again as a transaction. If it then finds the receipt of another try, it only writes rows
// back. The record of its refused evaluation would give the change feed a second event.
func TestTryWithAReceiptHasNoRecord(t *testing.T) {
	r := request.CallOf(new(request.Request))
	r.NeedMemory()
	r.Holder, r.Exec.Record = 1, new(wire.Record)
	if _, err := new(Transactions).evaluate(&inflight.Op{Req: r}); err != nil || r.Exec.Record != nil {
		t.Errorf("the record is %v, and the error %v", r.Exec.Record, err)
	}
}
