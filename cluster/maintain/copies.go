package maintain

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// What a node says of the copies of each partition.
const (
	copiesHinted    = 1 << iota // it keeps hints for an owner
	copiesOutOfSync             // an owner lacks rows, of which there is no hint
	copiesInSync                // it has compared all copies, and all owners have been there since
	copiesLost                  // its own copy has damaged rows, which it fetches from the others
	copiesSlow                  // its hints are only for owners that were up
	copiesClosed                // it cannot open the partition
)

// Copies says how many partitions have copies that are behind, as all nodes that can be reached know it together.
type Copies struct {
	Level     int `json:"level"`     // compared, and all owners have been there since
	Hinted    int `json:"hinted"`    // a copy is behind, and hints are on their way
	Backlog   int `json:"backlog"`   // hints are kept for an owner that was down. These partitions are also in one of the other counts
	Apart     int `json:"apart"`     // a copy is behind until the next repair
	Damaged   int `json:"damaged"`   // a copy had damaged rows, which are being fetched from the others
	Unchecked int `json:"unchecked"` // nothing is known to be missing, but no repair has run since the ring was formed or an owner was down
	Asked     int `json:"repairs_left"`
	Silent    int `json:"silent_nodes"` // that did not say what they know
}

// statusTimeout bounds the wait for the status of the other nodes.
const statusTimeout = time.Second

// localCopies returns what this node knows: how many repairs that were requested have not ended, then a byte for each partition.
func (r *Repairer) localCopies() []byte {
	out := binary.BigEndian.AppendUint32(nil, uint32(r.requestsLeft()))
	alone := standalone(r.o.Node)
	for i := range r.o.Node.Ring().Partitions() {
		flags := byte(copiesClosed)
		r.o.Node.Lock(i, func(p Partition) {
			flags = 0
			if len(p.Core().Hinted()) > 0 {
				flags |= copiesHinted
				if !p.Core().HasBacklog() {
					flags |= copiesSlow
				}
			}
			if len(p.Core().OutOfSync()) > 0 {
				flags |= copiesOutOfSync
			}
			if len(p.Core().Lost()) > 0 {
				flags |= copiesLost
			}
			if alone || p.Core().InSync() {
				flags |= copiesInSync
			}
		})
		out = append(out, flags)
	}
	return out
}

// answerCopies answers ask.Copies.
func (r *Repairer) answerCopies(object.NodeID, []byte) ([]byte, error) {
	answer := r.localCopies()
	for _, m := range r.o.Node.Ring().Members() {
		if !r.o.Node.Reachable(object.NodeID(m.ID)) {
			answer = binary.BigEndian.AppendUint64(answer, uint64(m.ID))
		}
	}
	return answer, nil
}

// Survey is what the members say of the copies and of each other.
type Survey struct {
	Copies Copies
	// Unreachable has an entry for each member that has answered: the members that it cannot reach.
	Unreachable map[object.NodeID][]object.NodeID
	// Closed lists the partitions that each member cannot open, in ascending order. It is nil if all partitions are open.
	Closed map[object.NodeID][]int
}

// Survey asks all reachable members now.
func (r *Repairer) Survey() Survey { return r.SurveyOf(nil) }

// SurveyOf is like Survey, but counts only the copies of the named partitions, if there are any.
func (r *Repairer) SurveyOf(partitions []int) Survey {
	current := r.o.Node.Ring()
	answers := map[object.NodeID][]byte{}
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, m := range current.Members() {
		if id := object.NodeID(m.ID); id != r.o.Self && r.o.Node.Reachable(id) {
			asked.Go(func() {
				if answer, err := r.o.Asks.Ask(id, ask.Copies, []byte{1}, statusTimeout); err == nil {
					mu.Lock()
					defer mu.Unlock()
					answers[id] = answer
				}
			})
		}
	}
	own, fresh := r.copies.Get(r.localCopies)
	asked.Wait()
	if fresh { // else it counts as silent: an old answer could call a cluster healthy
		answers[r.o.Self] = own
	}
	return summarize(answers, current.Partitions(), otherMembers(r.o.Node, r.o.Self)+1, partitions...)
}

// summarize combines the answers to ask.Copies. A member whose answer is malformed counts as silent.
func summarize(answers map[object.NodeID][]byte, partitions, members int, only ...int) Survey {
	s := Survey{Unreachable: map[object.NodeID][]object.NodeID{}}
	c, all, backlog := &s.Copies, make([]byte, partitions), make([]bool, partitions)
	for id, said := range answers {
		end := 4 + partitions
		if len(said) < end || (len(said)-end)%8 != 0 {
			continue
		}
		c.Asked += int(binary.BigEndian.Uint32(said))
		for i, flags := range said[4:end] {
			all[i] |= flags
			if flags&copiesClosed != 0 {
				if s.Closed == nil {
					s.Closed = map[object.NodeID][]int{}
				}
				s.Closed[id] = append(s.Closed[id], i)
			}
			backlog[i] = backlog[i] || flags&(copiesHinted|copiesSlow) == copiesHinted
		}
		s.Unreachable[id] = nil
		for other := range slices.Chunk(said[end:], 8) {
			s.Unreachable[id] = append(s.Unreachable[id], object.NodeID(binary.BigEndian.Uint64(other)))
		}
	}
	c.Silent = max(0, members-len(s.Unreachable))
	for i, flags := range all {
		if len(only) > 0 && !slices.Contains(only, i) {
			continue
		}
		if backlog[i] {
			c.Backlog++
		}
		switch {
		case flags&copiesLost != 0:
			c.Damaged++
		case flags&copiesOutOfSync != 0:
			c.Apart++
		case flags&copiesHinted != 0:
			c.Hinted++
		case flags&copiesInSync != 0:
			c.Level++
		default:
			c.Unchecked++
		}
	}
	return s
}

// RepairAll asks all nodes for a round of each of some partitions now, or of all with none named. It returns how many will be repaired.
func (r *Repairer) RepairAll(partitions []int) (count int) {
	if len(partitions) == 0 {
		for i := range r.o.Node.Ring().Partitions() {
			partitions = append(partitions, i)
		}
	}
	count = r.request(partitions)
	r.o.Asks.AskAll(ask.Repair, appendPartitions(nil, partitions), ask.Timeout, func(answer []byte, err error) {
		if err == nil && len(answer) == 4 {
			count += int(binary.BigEndian.Uint32(answer))
		}
	})
	return count
}

// answerRepair does what another node asks for with ask.Repair.
func (r *Repairer) answerRepair(_ object.NodeID, body []byte) ([]byte, error) {
	partitions, err := parsePartitions(body)
	if err != nil {
		return nil, err
	}
	return binary.BigEndian.AppendUint32(nil, uint32(r.request(partitions))), nil
}

func appendPartitions(dst []byte, partitions []int) []byte {
	for _, i := range partitions {
		dst = binary.BigEndian.AppendUint16(dst, uint16(i))
	}
	return dst
}

func parsePartitions(body []byte) ([]int, error) {
	if len(body)%2 != 0 {
		return nil, ask.ErrMalformed
	}
	var partitions []int
	for pair := range slices.Chunk(body, 2) {
		partitions = append(partitions, int(binary.BigEndian.Uint16(pair)))
	}
	return partitions, nil
}
