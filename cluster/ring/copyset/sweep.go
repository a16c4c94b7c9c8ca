package copyset

import "slices"

// circle is an order of all members, with the copysets that follow from it.
type circle struct {
	order []Node // as the nodes start, which the racks may have changed
	sets  []set
}

// job is a part of a node's share that has not run yet.
type job struct {
	node Node
	left int
}

// demand is how much each domain of a level still has to run.
type demand struct {
	Level
	left []int
}

// sweeper schedules the members on the tracks.
//
// Invariant: no domain has more left than its limit allows in the rest of the tracks. The domains are nested, so a column that
// keeps this invariant always exists.
type sweeper struct {
	*Problem
	queue   []job
	demands []demand // the first level has a domain for each node
	left    int      // of each track
}

// sweep makes the circle of an order, in which each member has an amount of data. overlap may be nil. It returns for how long
// one of the first nodes should run beside another, or 0.
// REQUIRES: the amounts meet what a Problem requires of its shares.
func sweep(p *Problem, order []Node, amounts []int, overlap func(a, b Node) int) (c circle) {
	s := newSweeper(p, order, amounts, overlap)
	started := make([]bool, len(order))
	start := func(nodes []Node) {
		for _, node := range nodes {
			if !started[node] {
				started[node], c.order = true, append(c.order, node)
			}
		}
	}
	for s.left > 0 {
		nodes, size := s.run(s.column())
		if size > 2*len(order) { // a narrower column comes from the rounding of the shares
			start(nodes)
			slices.Sort(nodes)
			c.sets = append(c.sets, set{nodes: nodes, size: size / p.Circles})
		}
	}
	start(order)
	c.sets = merge(c.sets)
	return c
}

func newSweeper(p *Problem, order []Node, amounts []int, overlap func(a, b Node) int) *sweeper {
	s := &sweeper{Problem: p, left: Whole}
	own := Level{Domain: make([]int, len(order)), Limit: 1}
	for _, node := range order {
		own.Domain[node] = int(node)
		s.queue = append(s.queue, job{node, amounts[node]})
	}
	for _, l := range append([]Level{own}, p.Levels...) {
		d := demand{l, make([]int, len(order))}
		for node, amount := range amounts {
			d.left[l.Domain[node]] += amount
		}
		s.demands = append(s.demands, d)
	}
	// The tracks are staggered. Otherwise equal nodes would form closed groups of N, and each removal would break up a group.
	first := s.column()
	last := s.queue[first[len(first)-1]].node
	for track, i := range first {
		j := s.queue[i]
		rest := j.left * (p.Replicas - 1 - track) / p.Replicas
		if overlap != nil && j.node != last && overlap(j.node, last) > 0 {
			rest = max(j.left-overlap(j.node, last), 0)
		}
		s.queue[i].left -= rest
		s.queue = append(s.queue, job{s.queue[i].node, rest})
	}
	return s
}

// column returns the jobs that run next, as ascending indexes into the queue. Domains that cannot wait come first.
func (s *sweeper) column() (jobs []int) {
	s.queue = slices.DeleteFunc(s.queue, func(j job) bool { return j.left == 0 })
	var nodes []Node
	take := func(wanted func(Node) bool) {
		for i := 0; i < len(s.queue) && len(jobs) < s.Replicas; i++ {
			if node := s.queue[i].node; wanted(node) && s.fits(nodes, node) {
				jobs, nodes = append(jobs, i), append(nodes, node)
			}
		}
	}
	for _, d := range s.demands {
		take(func(node Node) bool {
			tracks := d.left[d.Domain[node]] - d.Limit*(s.left-1)
			return tracks > 0 && tracks > d.count(nodes, d.Domain[node])
		})
	}
	take(func(Node) bool { return true })
	slices.Sort(jobs)
	return jobs
}

// run advances until one of the jobs ends, or a domain cannot wait any longer.
func (s *sweeper) run(jobs []int) (nodes []Node, size int) {
	size = s.left
	for _, i := range jobs {
		nodes, size = append(nodes, s.queue[i].node), min(size, s.queue[i].left)
	}
	for _, d := range s.demands {
		for domain, left := range d.left {
			slack := d.Limit*s.left - left
			if slack >= d.Limit*size {
				continue
			}
			if unused := d.Limit - d.count(nodes, domain); unused > 0 {
				size = min(size, slack/unused)
			}
		}
	}
	for _, i := range jobs {
		s.queue[i].left -= size
		for _, d := range s.demands {
			d.left[d.Domain[s.queue[i].node]] -= size
		}
	}
	s.left -= size
	return nodes, size
}
