package sim

// event is something that happens at an instant. An event of a node waits while that node is paused, and is dropped if it was
// meant for an earlier life of the node.
type event struct {
	at   Time
	seq  uint64
	node *node  // nil: the world
	life uint32 // 0: whichever life it meets
	do   func()
}

func (e *event) before(f *event) bool { return e.at < f.at || e.at == f.at && e.seq < f.seq }

// events is a heap, the next event first.
type events []event

func (h *events) push(e event) {
	*h = append(*h, e)
	s := *h
	i := len(s) - 1
	for i > 0 {
		up := (i - 1) / 2
		if !s[i].before(&s[up]) {
			break
		}
		s[i], s[up] = s[up], s[i]
		i = up
	}
}

func (h *events) pop() event {
	s := *h
	top, last := s[0], len(s)-1
	moved, i := s[last], 0
	for child := 1; child < last; child = 2*i + 1 {
		if child+1 < last && s[child+1].before(&s[child]) {
			child++
		}
		if !s[child].before(&moved) {
			break
		}
		s[i], i = s[child], child
	}
	s[i] = moved
	s[last] = event{}
	*h = s[:last]
	return top
}
