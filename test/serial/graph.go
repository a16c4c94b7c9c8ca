package serial

import "slices"

// edge says that one vertex must come before another.
type edge struct {
	from, to int
	why      string
}

// graph has the outgoing edges of each vertex.
type graph [][]edge

// add ignores an edge from a vertex to itself.
func (g graph) add(from, to int, why string) {
	if from != to {
		g[from] = append(g[from], edge{from, to, why})
	}
}

// cycle returns the edges of a cycle in order, or nil if there is none.
func (g graph) cycle() []edge {
	const unvisited, onPath, finished = 0, 1, 2
	state := make([]uint8, len(g))
	var visit func(v int) []edge
	visit = func(v int) []edge {
		state[v] = onPath
		for _, e := range g[v] {
			switch state[e.to] {
			case onPath:
				return g.shortestCycle(e.to)
			case unvisited:
				if cycle := visit(e.to); cycle != nil {
					return cycle
				}
			}
		}
		state[v] = finished
		return nil
	}
	for v := range g {
		if state[v] == unvisited {
			if cycle := visit(v); cycle != nil {
				return cycle
			}
		}
	}
	return nil
}

// shortestCycle searches breadth first, since the path of a depth-first search is too long to read. REQUIRES: start is on a cycle.
func (g graph) shortestCycle(start int) []edge {
	reachedBy := map[int]edge{}
	for queue := []int{start}; len(queue) > 0; queue = queue[1:] {
		for _, e := range g[queue[0]] {
			if _, reached := reachedBy[e.to]; !reached {
				reachedBy[e.to], queue = e, append(queue, e.to)
			}
		}
	}
	cycle := []edge{reachedBy[start]}
	for e := cycle[0]; e.from != start; cycle = append(cycle, e) {
		e = reachedBy[e.from]
	}
	slices.Reverse(cycle)
	return cycle
}
