package follow

// connections is how many connections replay a run. A cluster runs a connection's commands over several slots one after the other, with
// several round trips each, so one connection would mostly wait.
const connections = 8

// divide returns the indexes of a run's changes for each connection, in ascending order. Changes that share a key get the same
// connection, also when they are linked only through other changes. All messages get one connection.
func divide(run []change) (parts [connections][]int) {
	group := make([]int, len(run)) // a forest: each change points to an earlier change of its group, or to itself
	root := func(i int) int {
		for ; group[i] != i; i = group[i] {
			group[i] = group[group[i]]
		}
		return i
	}
	users := map[Key]int{}
	for i := range run {
		group[i] = i
		keys := run[i].keys
		if run[i].kind == message {
			keys = []Key{{DB: -1}}
		}
		for _, k := range keys {
			if user, used := users[k]; used {
				a, b := root(user), root(i)
				group[max(a, b)] = min(a, b)
			}
			users[k] = i
		}
	}
	for i := range run {
		to := root(i) % connections
		parts[to] = append(parts[to], i)
	}
	return parts
}
