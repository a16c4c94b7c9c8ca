package keeper

import (
	"testing"

	"github.com/rondokv/rondo/cluster/ring/epoch"
)

func TestProgressIsRefusedWhileTheInboxIsFull(t *testing.T) {
	k, err := New(Options{Self: 1, Inc: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	for i := range maxInbox {
		if !k.Progress(epoch.Progress{}) {
			t.Fatalf("report %d was refused", i)
		}
	}
	if k.Progress(epoch.Progress{}) {
		t.Error("a full inbox took a report")
	}
	if <-k.inbox; !k.Progress(epoch.Progress{}) {
		t.Error("a report was refused although the inbox has space")
	}
}
