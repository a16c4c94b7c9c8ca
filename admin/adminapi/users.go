package adminapi

import (
	"bytes"
	"cmp"
	"slices"
)

// UserStats counts the work of one user's connections to one node. A node counts 100 users by name, and all further users as "other users".
type UserStats struct {
	Name     Text  `json:"name"`
	Commands int64 `json:"commands"`        // of the clients and of their scripts, whether they ran or not
	Scripted int64 `json:"script_commands"` // the part of Commands that scripts have called
	BytesIn  int64 `json:"bytes_in"`
	BytesOut int64 `json:"bytes_out"`
	// Seconds is how long the connections have waited for replies, without blocked waits. The commands of a pipeline wait together.
	Seconds float64 `json:"seconds"`
}

// UserRates is what a user did between two samples, summed over the nodes.
type UserRates struct {
	Name     Text    `json:"name"`
	Commands float64 `json:"commands_per_second"`
	Scripted float64 `json:"script_commands_per_second"` // a part of Commands
	BytesIn  float64 `json:"bytes_in_per_second"`
	BytesOut float64 `json:"bytes_out_per_second"`
	Busy     float64 `json:"busy"` // UserStats.Seconds for each second. 1: one connection has waited for replies all the time
}

// UserRatesBetween compares two samples of the nodes, and returns the users that were active, busiest first. It leaves out a node without
// a Baseline.
func UserRatesBetween(before, after []NodeStats) []UserRates {
	sums := map[string]UserRates{}
	for _, now := range after {
		var earlier NodeStats
		if at := slices.IndexFunc(before, func(n NodeStats) bool { return n.ID == now.ID }); at >= 0 {
			earlier = before[at]
		}
		if base, ok := Baseline(earlier, now); ok {
			addUserRates(sums, base, now)
		}
	}
	all := make([]UserRates, 0, len(sums))
	for _, r := range sums {
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b UserRates) int {
		return cmp.Or(cmp.Compare(b.Commands, a.Commands), cmp.Compare(b.BytesOut, a.BytesOut), bytes.Compare(a.Name, b.Name))
	})
	return all
}

// addUserRates adds the users of one node to sums.
func addUserRates(sums map[string]UserRates, before, after NodeStats) {
	earlier := map[string]UserStats{}
	for _, u := range before.Users {
		earlier[string(u.Name)] = u
	}
	seconds := after.UptimeSeconds - before.UptimeSeconds
	for _, u := range after.Users {
		was := earlier[string(u.Name)]
		if u.Commands < was.Commands || u.BytesIn < was.BytesIn || u.BytesOut < was.BytesOut || u.Seconds < was.Seconds {
			was = UserStats{} // the counters have begun again
		}
		if u.Commands == was.Commands && u.BytesOut == was.BytesOut {
			continue
		}
		r := sums[string(u.Name)]
		r.Name = u.Name
		r.Commands += float64(u.Commands-was.Commands) / seconds
		r.Scripted += float64(max(u.Scripted-was.Scripted, 0)) / seconds
		r.BytesIn += float64(u.BytesIn-was.BytesIn) / seconds
		r.BytesOut += float64(u.BytesOut-was.BytesOut) / seconds
		r.Busy += (u.Seconds - was.Seconds) / seconds
		sums[string(u.Name)] = r
	}
}
