package ring

import "slices"

// arrange orders the lists that are free. First positions: neighbouring partitions get one primary where that costs nothing,
// since clients are told ranges of slots. Second positions: when a node dies, its partitions, in long runs too, fall on all
// its peers. The nodes on a list stay the same. balance may change first positions afterwards.
func (t *table) arrange(free func(p int) bool) {
	groups := [][]int{all(t.parts)}
	if len(t.circles) > 0 { // a node that led only one of its copysets would leave all its work to N-1 nodes
		groups = t.copysets()
	}
	for _, parts := range groups {
		left := t.firstPlaces(parts)
		for _, p := range parts {
			if !free(p) {
				left[t.at[p*t.n]]--
			}
		}
		t.choose(parts, 0, left, free)
	}
	t.balance()
	if t.n < 3 {
		return
	}
	for _, parts := range groups {
		led := make([][]int, len(t.members))
		for _, p := range parts {
			led[t.at[p*t.n]] = append(led[t.at[p*t.n]], p)
		}
		for _, own := range slices.DeleteFunc(led, func(own []int) bool { return own == nil }) {
			t.choose(own, 1, t.heirs(own, free), free)
		}
	}
}

// copysets groups the partitions that have the same nodes.
func (t *table) copysets() (groups [][]int) {
	index := map[[MaxReplicas]uint16]int{}
	for p := range t.parts {
		var nodes [MaxReplicas]uint16
		copy(nodes[:], t.at[p*t.n:(p+1)*t.n])
		slices.Sort(nodes[:t.n])
		if _, known := index[nodes]; !known {
			index[nodes], groups = len(groups), append(groups, nil)
		}
		groups[index[nodes]] = append(groups[index[nodes]], p)
	}
	return groups
}

// firstPlaces returns on how many of the partitions each node is to be first: its vnodes there divided by N, rounded so that the
// sum is right.
func (t *table) firstPlaces(parts []int) []int {
	vnodes := make([]int, len(t.members))
	for _, p := range parts {
		for _, i := range t.at[p*t.n : (p+1)*t.n] {
			vnodes[i]++
		}
	}
	left, sum := make([]int, len(t.members)), 0
	for i, q := range vnodes {
		left[i] = q / t.n
		sum += left[i]
	}
	for rest := t.n - 1; rest > 0; rest-- {
		for i, q := range vnodes {
			if q%t.n == rest && sum < len(parts) {
				left[i]++
				sum++
			}
		}
	}
	return left
}

// heirs returns, for the partitions that one node leads, on how many each other node is to be second: in proportion to how
// often it is on their lists.
func (t *table) heirs(parts []int, free func(p int) bool) []int {
	left := make([]int, len(t.members))
	for _, p := range parts {
		for _, i := range t.at[p*t.n+1 : (p+1)*t.n] {
			left[i]++
		}
	}
	for i := range left {
		left[i] = ceil(left[i], t.n-1)
	}
	for _, p := range parts {
		if !free(p) {
			left[t.at[p*t.n+1]]--
		}
	}
	return left
}

// choose fills position k of the free partitions from their positions k and later. A node continues a run while it is on the list
// and has positions left. Otherwise the node that can make the longest run is next.
func (t *table) choose(parts []int, k int, left []int, free func(p int) bool) {
	now := -1
	for at, p := range parts {
		first := p * t.n
		if !free(p) {
			now = int(t.at[first+k])
			continue
		}
		best, most := -1, 0
		for pos := first + k; pos < first+t.n; pos++ {
			i := int(t.at[pos])
			length := 0
			if left[i] > 0 {
				length = 1 + t.span(parts[at:], k, i, left[i], free)
			}
			if i == now && left[i] > 0 {
				length = t.parts + 1
			}
			if best < 0 || length > most || length == most && left[i] > left[int(t.at[best])] {
				best, most = pos, length
			}
		}
		t.at[first+k], t.at[best] = t.at[best], t.at[first+k]
		now = int(t.at[first+k])
		left[now]--
	}
}

// span returns how many partitions in a row node could have at position k, most at most.
func (t *table) span(parts []int, k, node, most int, free func(p int) bool) (n int) {
	for _, p := range parts {
		if n == most || k > 0 && n > 0 && p != parts[n-1]+1 {
			return n
		}
		list := t.at[p*t.n+k : (p+1)*t.n]
		found := false
		for j, i := range list {
			found = found || int(i) == node && (j == 0 || free(p))
		}
		if !found {
			return n
		}
		n++
	}
	return n
}
