//go:build blackbox

package chaos

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

const (
	splitPace  = 10 * time.Millisecond // between two writes of one kind on one side
	splitAside = 20                    // writes by which a side is ahead or behind at most
	// arriveWithin is how long a write at ONE may take to reach all replicas after a split.
	arriveWithin = 15 * time.Second
	splitErrors  = 20 // of each kind are told
)

// rivalry is one kind of writes on two sides of a split, to the same keys.
type rivalry struct {
	Rivals
	commands [2]string // by side
	keys     int
	fields   int // of each key, there before the split; 0: each write has an element of its own

	mu        sync.Mutex
	histories []map[string]History // by key
	sums      []sum                // by key, of HINCRBY
}

// sum is what was added to a number.
type sum struct {
	acked   [2]int
	unknown int
}

// rivalries are for so many writes of each kind on each side. Both go through the elements once and at one pace, so that now the one and now
// the other is the later one.
func rivalries(writes int) []*rivalry {
	const keys, few = 20, 10
	all := []*rivalry{
		{Rivals: Rivals{Name: "HSET of different fields"}, commands: [2]string{"HSET", "HSET"}, keys: keys},
		{Rivals: Rivals{Name: "HSET of the same field"}, commands: [2]string{"HSET", "HSET"}, keys: keys, fields: writes / keys},
		{Rivals: Rivals{Name: "HDEL, and HSET"}, commands: [2]string{"HDEL", "HSET"}, keys: keys, fields: writes / keys},
		{Rivals: Rivals{Name: "DEL, and HSET"}, commands: [2]string{"DEL", "HSET"}, keys: writes / few, fields: few},
		{Rivals: Rivals{Name: "SADD of different members"}, commands: [2]string{"SADD", "SADD"}, keys: keys},
		{Rivals: Rivals{Name: "SREM, and SADD"}, commands: [2]string{"SREM", "SADD"}, keys: keys, fields: writes / keys},
		{Rivals: Rivals{Name: "HINCRBY of the same field"}, commands: [2]string{"HINCRBY", "HINCRBY"}, keys: keys},
	}
	for _, r := range all {
		r.sums = make([]sum, r.keys)
		for range r.keys {
			r.histories = append(r.histories, map[string]History{})
		}
	}
	return all
}

func (r *rivalry) isSet() bool  { return r.commands[1] == "SADD" }
func (r *rivalry) counts() bool { return r.commands[1] == "HINCRBY" }
func (r *rivalry) key(number int) string {
	return fmt.Sprintf("split:%s:%d", strings.ReplaceAll(r.Name, " ", "_"), number)
}

// TestSplit: two of five nodes lose the others for SPLIT seconds. Both sides write to the same hashes and sets at ONE. Once they hear each
// other again every node shows at ALL what docs/consistency.md says that stays.
func TestSplit(t *testing.T) {
	length := time.Duration(harness.Number(t, "SPLIT", 60, 10)) * time.Second
	s := newScene(t, 5)
	sides := [2][]*harness.Node{s.Nodes[:2], s.Nodes[2:]}
	rivals := rivalries(int(length / splitPace))
	for _, r := range rivals {
		r.prepare(s)
	}
	s.await(sides[0][0], "ACL SETUSER app on nopass")
	heal := s.net.Cut(sides[0], sides[1])
	time.Sleep(noticed)
	removeUserDuringSplit(s, sides)
	write(s, rivals, sides, length)
	heal()
	healed := time.Now()
	s.whole()
	whole := time.Since(healed)
	for _, n := range sides[0] {
		awaitRemovedUser(s, n)
	}
	clients := stress.Clients(t, s.Nodes)
	for _, r := range rivals {
		for i := range r.keys {
			r.agree(t, clients, i, healed.Add(whole+arriveWithin))
		}
	}
	t.Logf("after %v apart the nodes reached each other within %v; after %v all showed the same at ONE", length, whole.Round(time.Millisecond),
		time.Since(healed).Round(time.Millisecond))
	var rows []*Rivals
	for _, r := range rivals {
		r.judge(t, clients)
		rows = append(rows, &r.Rivals)
		if r.Acked[0] == 0 || r.Acked[1] == 0 {
			t.Errorf("%s: a side wrote nothing", r.Name)
		}
	}
	t.Logf("\n%s", TableOfRivals(rows))
}

// removeUserDuringSplit shows that only the larger side can change users. The smaller side keeps the users that it knows.
func removeUserDuringSplit(s *scene, sides [2][]*harness.Node) {
	small := harness.Dial(s.t, sides[0][0].Forward)
	if reply := small.Do("ACL", "SETUSER", "app", "off"); !strings.HasPrefix(reply, "-UNAVAILABLE") {
		s.t.Errorf("ACL SETUSER on the smaller side = %q", reply)
	}
	s.await(sides[1][0], "ACL DELUSER app")
	if reply := small.Do("AUTH", "app", "any"); reply != "+OK\r\n" {
		s.t.Errorf("AUTH on the smaller side = %q", reply)
	}
}

func awaitRemovedUser(s *scene, n *harness.Node) {
	c := harness.Dial(s.t, n.Forward)
	harness.Until(s.t, arriveWithin, n.String()+" has removed the user", func() bool { return !strings.Contains(c.Do("ACL", "USERS"), "app") })
}

// prepare writes the elements that are there before the split, on all replicas.
func (r *rivalry) prepare(c *scene) {
	for i := range r.keys {
		if r.fields == 0 {
			continue
		}
		command := []string{"AT ALL", r.commands[1], r.key(i)}
		makes := Shown{There: true}
		if !r.isSet() {
			makes.Value = "before"
		}
		for f := range r.fields {
			command = append(command, strconv.Itoa(f), makes.Value) // what is empty is left out below
		}
		from := time.Now()
		c.await(c.Nodes[0], strings.Join(command, " "))
		for f := range r.fields {
			r.note(i, strconv.Itoa(f), Change{From: from, To: time.Now(), Makes: makes})
		}
	}
}

// write has both sides write all kinds for a while.
func write(s *scene, rivals []*rivalry, sides [2][]*harness.Node, length time.Duration) {
	for _, r := range rivals {
		for side, nodes := range sides {
			first, i := slices.Index(s.Nodes, nodes[0]), 0
			s.load.Go(stress.Spec{Home: first, Pace: splitPace, Patience: answerWithin}, func(w *stress.Worker) {
				r.step(w, side, i)
				i++
				w.Home = first + i%len(nodes)
			})
		}
	}
	time.Sleep(length)
	s.load.Stop()
}

// step is the i-th write of a side.
func (r *rivalry) step(w *stress.Worker, side, i int) {
	number, element, command := w.Rand.IntN(r.keys), fmt.Sprintf("%d-%d", side, i), r.commands[side]
	if r.fields > 0 {
		at := min(max(i+w.Rand.IntN(2*splitAside)-splitAside, 0), r.keys*r.fields-1)
		number, element = at/r.fields, strconv.Itoa(at%r.fields)
	}
	args := []string{"AT", "ONE", command, r.key(number)}
	change := Change{Makes: Shown{There: true}}
	switch command {
	case "HSET":
		change.Makes.Value = fmt.Sprintf("%d-%d", side, i)
		args = append(args, element, change.Makes.Value)
	case "SADD":
		args = append(args, element)
	case "HDEL", "SREM":
		change.Makes.There = false
		args = append(args, element)
	case "DEL":
		change.Makes.There = false
	case "HINCRBY":
		args = append(args, "n", "1")
	}
	change.From = time.Now()
	reply := w.Run(command, args)
	change.To = time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case reply.OK():
		r.Acked[side]++
		r.sums[number].acked[side]++
	case reply.Outcome.NoEffect():
		r.Refused++
		return
	default:
		r.Unknown++
		r.sums[number].unknown++
		change.Unknown = true
	}
	if !change.Makes.There && reply.Text == ":0\r\n" {
		return // there was nothing to remove, so nothing was written
	}
	if command == "DEL" {
		for f := range r.fields {
			r.noteLocked(number, strconv.Itoa(f), change)
		}
		return
	}
	r.noteLocked(number, element, change)
}

func (r *rivalry) note(number int, element string, c Change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noteLocked(number, element, c)
}

func (r *rivalry) noteLocked(number int, element string, c Change) {
	r.histories[number][element] = append(r.histories[number][element], c)
}

// agree waits until all nodes show the same of a key at ONE, which is what they hold themselves where they are replicas.
func (r *rivalry) agree(t *testing.T, clients []*stress.Client, number int, until time.Time) {
	t.Helper()
	for {
		first, err := r.read(clients[0], "ONE", number)
		for _, k := range clients[1:] {
			seen, wrong := r.read(k, "ONE", number)
			if err = errors.Join(err, wrong); err == nil && !maps.Equal(first, seen) {
				err = fmt.Errorf("%s shows %d elements, %s others: %d", clients[0].Addr, len(first), k.Addr, len(seen))
			}
		}
		if err == nil {
			return
		}
		if time.Now().After(until) {
			t.Errorf("%s at ONE, %v after healing: %v", r.key(number), arriveWithin, err)
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// judge reads everything at ALL from every node.
func (r *rivalry) judge(t *testing.T, clients []*stress.Client) {
	t.Helper()
	told := 0
	complain := func(key, element string, k *stress.Client, err error) {
		if told++; told <= splitErrors {
			t.Errorf("%s of %s at ALL from %s: %v", element, key, k.Addr, err)
		}
	}
	for number, histories := range r.histories {
		var first map[string]string
		for i, k := range clients {
			seen, err := r.read(k, "ALL", number)
			if err != nil {
				complain(r.key(number), "all", k, err)
				continue
			}
			if i > 0 {
				if !maps.Equal(first, seen) {
					complain(r.key(number), "all", k, errors.New("it shows something else than node 1"))
				}
				continue
			}
			first = seen
			if r.counts() {
				n, _ := strconv.Atoi(seen["n"]) // 0 when there is none
				sum := r.sums[number]
				if err := r.JudgeSum(sum.acked, sum.unknown, n); err != nil {
					complain(r.key(number), "n", k, err)
				}
				continue
			}
			for element := range seen {
				if _, written := histories[element]; !written {
					histories[element] = nil // it must not show
				}
			}
			for element, history := range histories {
				value, there := seen[element]
				if err := r.Judge(history, Shown{There: there, Value: value}); err != nil {
					complain(r.key(number), element, k, err)
				}
			}
		}
	}
}

// read returns the elements of a key with their values.
func (r *rivalry) read(k *stress.Client, level string, number int) (map[string]string, error) {
	command := "HGETALL"
	if r.isSet() {
		command = "SMEMBERS"
	}
	reply := k.Do("AT", level, command, r.key(number))
	if !reply.OK() {
		return nil, fmt.Errorf("%s at %s from %s: %s", command, level, k.Addr, reply)
	}
	// "*2", "$1", "f", "$1", "v": no element holds a line end.
	lines := strings.Split(strings.TrimSuffix(reply.Text, "\r\n"), "\r\n")
	elements := map[string]string{}
	for i := 2; i < len(lines); i += 2 {
		if r.isSet() {
			elements[lines[i]] = ""
			continue
		}
		elements[lines[i]] = lines[i+2]
		i += 2
	}
	return elements, nil
}
