package adminapi

import (
	"reflect"
	"testing"
)

func TestUserRatesAreSummedOverNodes(t *testing.T) {
	node := func(id string, incarnation uint64, uptime float64, users ...UserStats) NodeStats {
		return NodeStats{ID: id, Incarnation: incarnation, UptimeSeconds: uptime, Users: users}
	}
	user := func(name string, n int64) UserStats {
		return UserStats{Text(name), n, n / 2, 10 * n, 20 * n, float64(n) / 4}
	}
	before := []NodeStats{node("a", 1, 10, user("idle", 5), user("shop", 100)), node("b", 1, 20, user("shop", 10)), node("restarted", 1, 5)}
	after := []NodeStats{
		node("a", 1, 12, user("batch", 200), user("idle", 5), user("shop", 104)), node("b", 1, 21, user("shop", 16)),
		node("restarted", 2, 6, user("shop", 12)), node("returned", 1, 60, user("shop", 999)),
	}
	want := []UserRates{{Text("batch"), 100, 50, 1000, 2000, 25}, {Text("shop"), 10, 5, 100, 200, 2.5}}
	if got := UserRatesBetween(before, after); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
