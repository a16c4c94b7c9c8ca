package maintain

import (
	"reflect"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestSummarize(t *testing.T) {
	const slow = copiesHinted | copiesSlow
	got := summarize(map[object.NodeID][]byte{
		1: {0, 0, 0, 1, slow, slow, copiesInSync, 0},
		2: {0, 0, 0, 2, 0, copiesHinted, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4},
		3: {0, 0, 0, 4, copiesLost, 0, 0, 0, 9}, // malformed
	}, 4, 4)
	want := Survey{
		Copies:      Copies{Hinted: 2, Backlog: 1, Level: 1, Unchecked: 1, Asked: 3, Silent: 2},
		Unreachable: map[object.NodeID][]object.NodeID{1: nil, 2: {4}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestSummarizeSomePartitions(t *testing.T) {
	got := summarize(map[object.NodeID][]byte{1: {0, 0, 0, 0, copiesLost, copiesInSync, copiesOutOfSync, 0}}, 4, 1, 1, 2).Copies
	if want := (Copies{Level: 1, Apart: 1}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestSummarizeClosedPartitions(t *testing.T) {
	got := summarize(map[object.NodeID][]byte{1: {0, 0, 0, 0, copiesClosed, 0, copiesClosed}, 2: {0, 0, 0, 0, 0, 0, 0}}, 3, 2).Closed
	if want := (map[object.NodeID][]int{1: {0, 2}}); !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
