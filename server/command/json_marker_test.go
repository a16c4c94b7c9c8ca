package command_test

import (
	"fmt"
	"testing"
)

func TestJSONMembersThatComeAndGo(t *testing.T) {
	p := newPartition(t, 1000)
	p.do(`JSON.SET doc $ {"kept":1}`)
	var costs []int
	for i := range 200 {
		p.do(fmt.Sprintf("JSON.SET doc $.m%d 1", i))
		p.cost = 0
		p.do(fmt.Sprintf("JSON.DEL doc $.m%d", i))
		costs = append(costs, p.cost)
	}
	if costs[199] > 2*costs[19] {
		t.Errorf("a deletion reads %d rows beside 20 markers, and %d beside 200", costs[19], costs[199])
	}
	p.do("JSON.DEL doc $.kept")
	if p.do("EXISTS doc").Int != 0 {
		t.Error("markers keep a document without members")
	}
}
