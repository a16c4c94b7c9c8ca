package gossip

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestMissingReachesOnlyAnotherNodeOfTheSameName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, foreign := newNetwork(), options(4)
		foreign.ClusterID = "cluster-b"
		sender, itself, wiped, stranger := run(t, net, options(1)), run(t, net, options(2)), run(t, net, options(3)), run(t, net, foreign)
		for _, x := range []*node{itself, wiped, stranger} {
			sender.ReportMissing(2, x.Address())
		}
		time.Sleep(time.Second)
		if got := wiped.Missed(); got == nil || *got != (Missing{2, sender.Address()}) {
			t.Errorf("the new node got %+v", got)
		}
		if itself.Missed() != nil || stranger.Missed() != nil {
			t.Errorf("the member itself got %+v, and the node of another cluster %+v", itself.Missed(), stranger.Missed())
		}
	})
}
