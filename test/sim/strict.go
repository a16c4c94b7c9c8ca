package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// The keys of class strict get only real commands at QUORUM, which are routed and recovered as on a node with default settings. So I10 holds
// for them under every fault. It judges the replies that the clients got, and nothing else.

// shape is the type of a strict key.
type shape uint8

const (
	shapeString shape = iota
	shapeHash
	shapeSet
	shapeZSet
	shapeNumbered // a stream with the ids 0-1, 0-2 and so on
	shapeTimed    // a stream with ids from the clock
)

// strictMembers is how many members a strict collection has at most.
const strictMembers = 2

// strictCommand is a command without its key. M stands for its member, V for its value and T for its expiry.
type strictCommand struct {
	text   string
	weight int
}

var strictCommands = [...][verbs]strictCommand{
	shapeString: {
		verbGet: {"get", 15}, verbSet: {"set V", 30}, verbSetEx: {"set V pxat T", 5}, verbDel: {"del", 20},
		verbSetNX: {"set V nx", 8}, verbSetXX: {"set V xx", 12}, verbGetSet: {"getset V", 4}, verbAppend: {"append V", 4},
		verbExpire: {"pexpireat T", 4}, verbPersist: {"persist", 3}, verbExpireTime: {"pexpiretime", 4},
	},
	shapeHash: {
		verbGet: {"hgetall", 10}, verbCount: {"hlen", 5}, verbHSet: {"hset M V", 30}, verbHDel: {"hdel M", 30}, verbDel: {"del", 5},
		verbSetNX:  {"hsetnx M V", 12},
		verbExpire: {"pexpireat T", 3}, verbPersist: {"persist", 2}, verbExpireTime: {"pexpiretime", 3},
	},
	shapeSet: {
		verbGet: {"smembers", 10}, verbCount: {"scard", 5}, verbHSet: {"sadd M", 35}, verbHDel: {"srem M", 30}, verbDel: {"del", 5},
		verbPop: {"spop 9", 10},
	},
	shapeZSet: {
		verbGet: {"zrange 0 -1 withscores", 10}, verbCount: {"zcard", 5}, verbHSet: {"zadd V M", 30}, verbHDel: {"zrem M", 35}, verbDel: {"del", 3},
		verbSetNX: {"zadd nx V M", 8}, verbPop: {"zpopmin 9", 6},
	},
	shapeNumbered: {verbGet: {"xlen", 10}, verbXAdd: {"xadd 0-* f V", 40}, verbDel: {"del", 3}},
	shapeTimed:    {verbGet: {"xlen", 10}, verbXAdd: {"xadd * f V", 40}},
}

// expiry is unique, and too far away to pass during a run.
func (c *command) expiry() int64 { return 2*wallStart + int64(c.token) }

func (s speller) onStrict(c *command) []product.Invocation {
	words := strings.Fields(strictCommands[s.key.shape][c.verb].text)
	var args []any
	for _, word := range words[1:] {
		switch {
		case word == "M":
			args = append(args, []byte{c.field})
		case word == "T":
			args = append(args, c.expiry())
		case word == "V" && s.key.shape == shapeString:
			args = append(args, c.value(false))
		case word == "V":
			args = append(args, c.token)
		default:
			args = append(args, word)
		}
	}
	return s.call(words[0], args...)
}

// wordsOf returns the strings and numbers of a reply in sorted order. It is empty for nil.
func wordsOf(reply *resp.Value) string {
	var words []string
	for _, line := range strings.Fields(string(reply.AppendTo(nil, 2))) {
		if line[0] != '*' && line[0] != '$' {
			words = append(words, strings.TrimLeft(line, ":+"))
		}
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

// runStrict is linear.apply for a strict key.
func (s shape) runStrict(m model, e *entry) (model, bool) {
	c := e.command()
	reply := s.run(&m, c)
	if !m.exists {
		m = model{}
	}
	if s == shapeTimed && c.verb == verbXAdd { // Redis numbers the entries of a millisecond from 0
		_, text, _ := strings.Cut(e.rec.reply, "-")
		sequence, err := strconv.ParseInt(text, 10, 64)
		return m, !e.known || err == nil && sequence < m.number
	}
	return m, !e.known || reply == e.rec.reply
}

// run runs a command as Redis would, and returns the words of its reply.
func (s shape) run(m *model, c *command) string {
	was := *m
	switch c.verb {
	case verbDel:
		m.exists = false
		return count(was.exists)
	case verbExpire:
		m.lastsUntil = c.expiry()
		return count(was.exists)
	case verbPersist:
		m.lastsUntil = 0
		return count(was.lastsUntil != 0)
	case verbExpireTime:
		if m.lastsUntil == 0 {
			return strconv.Itoa(int(b2u(m.exists)) - 2)
		}
		return strconv.FormatInt(m.lastsUntil, 10)
	case verbXAdd:
		m.number++
		m.exists = true
		return fmt.Sprint("0-", m.number)
	}
	switch s {
	case shapeString:
		return m.runOnString(c)
	case shapeNumbered, shapeTimed:
		return strconv.FormatInt(m.number, 10)
	}
	return m.runOnMembers(c, s != shapeSet)
}

func count(one bool) string { return strconv.FormatUint(b2u(one), 10) }

func (m *model) runOnString(c *command) string {
	old, value := m.text, string(c.value(false))
	switch {
	case c.verb == verbGet:
		return old
	case c.verb == verbSetNX && m.exists, c.verb == verbSetXX && !m.exists:
		return ""
	case c.verb == verbAppend:
		m.text += value
		m.exists = true
		return strconv.Itoa(len(m.text))
	}
	*m = model{text: value, exists: true}
	if c.verb == verbSetEx {
		m.lastsUntil = c.expiry()
	}
	if c.verb == verbGetSet {
		return old
	}
	return "OK"
}

func (m *model) runOnMembers(c *command, valued bool) string {
	var words []string
	size := 0
	for f, token := range m.fields {
		if token == 0 {
			continue
		}
		size++
		words = append(words, string(fieldName(f)))
		if valued {
			words = append(words, strconv.FormatUint(token, 10))
		}
	}
	switch c.verb {
	case verbCount:
		return strconv.Itoa(size)
	case verbGet, verbPop:
		m.exists = m.exists && c.verb == verbGet
		slices.Sort(words)
		return strings.Join(words, " ")
	}
	member := &m.fields[c.field-'a']
	there := *member != 0
	if c.verb == verbHDel {
		*member = 0
		m.exists = m.fields != [fields]uint64{}
		return count(there)
	}
	if !there || c.verb == verbHSet && valued {
		*member = c.token
	}
	m.exists = true
	return count(!there)
}

// addStrictKeys adds a string and one other key. With lazy disks a crash may lose acknowledged writes, so such runs have none.
func (p *plan) addStrictKeys(r rng, without FaultSet) {
	if p.has(featureLazy) {
		return
	}
	p.rifts = !without.has(faultRift)
	other := oneOf(r, shapeHash, shapeSet, shapeZSet, shapeZSet, shapeNumbered, shapeTimed)
	if other == shapeTimed && (p.has(featureClocks) || p.rings.changes) { // these change the ids by design
		other = shapeNumbered
	}
	slot := p.keys[r.IntN(p.common)].slot
	for i, s := range []shape{shapeString, other} {
		name := append([]byte("strict"), fieldName(i))
		p.strict = append(p.strict, p.addKey(keyPlan{class: classStrict, shape: s, name: name, slot: slot}))
	}
}

// contest lets clients at several nodes use a strict key at once, in rounds. A round may bring a hiccup, or cut the link between the
// first two replicas.
type contest struct {
	w       *world
	r       rng
	key     int // of the present round
	rounds  int // that may still begin
	playing int // clients of the present round
}

const (
	contestRounds = 6
	// A round has contestants clients, and each of them sends up to contestCommands commands.
	contestants, contestCommands = 4, 6
	// maxOpen limits the writes of a key whose outcome is unknown, because each of them may double the search for an order.
	maxOpen = 8
)

func (w *world) startContest() {
	if len(w.plan.strict) > 0 {
		(&contest{w: w, r: w.plan.rng("contest"), rounds: contestRounds}).rest()
	}
}

// rest spreads the rounds over the time that the other clients are likely to take.
func (c *contest) rest() {
	p := c.w.plan
	if c.rounds == 0 {
		return
	}
	c.rounds--
	pause := c.r.around(Time(p.ops/p.clients) * (p.think + p.trip()) / (3 * contestRounds))
	if p.onlyHiccups {
		pause = longestPause + p.deadline // no command meets two pauses
	}
	c.w.after(pause, nil, c.round)
}

func (p *plan) trip() Time { return 2*(p.netMin+p.netMean) + p.syncMean }

func (c *contest) round() {
	w, r := c.w, c.r
	if w.phase != chaos {
		return
	}
	c.key = oneOf(r, w.plan.strict...)
	replicas := w.replicasOf(c.key)
	if !w.maySplit() || !w.plan.rifts || len(replicas) < 3 || !r.chance(0.3) {
		c.open()
		return
	}
	a, b, lasts := replicas[0], replicas[1], 40*w.plan.trip()
	w.totals.Faults[faultRift]++
	w.cut(lasts, func(from, to *node) bool { return from == a && to == b || from == b && to == a })
	a.suspect(b, w.now+lasts)
	b.suspect(a, w.now+lasts)
	c.open()
}

// open begins most rounds with a race: one client writes the key, and then all clients send a command that depends on that write.
func (c *contest) open() {
	race := func(write verb, openings ...verb) {
		c.send(c.w.replicasOf(c.key)[0], c.command(write, 0), func() { c.begin(openings) })
	}
	switch s := c.w.plan.keys[c.key].shape; {
	case s >= shapeNumbered || !c.mayWrite() || c.r.chance(0.3):
		c.begin(nil)
	case s != shapeString:
		race(verbHSet, verbHDel)
	case c.r.chance(0.6):
		race(verbSet, verbSetXX, verbDel)
	default:
		race(verbSet, verbDel, verbSet)
	}
}

// begin starts the clients. The first two use the first two replicas.
func (c *contest) begin(openings []verb) {
	w, r, replicas := c.w, c.r, c.w.replicasOf(c.key)
	if w.plan.has(featureHiccups) && (!w.maySplit() || r.chance(0.5)) {
		n := oneOf(r, replicas[0], replicas[0], oneOf(r, replicas...))
		n.hiccup = &hiccup{r: r, steps: r.between(1, oneOf(r, 3, 30))}
	}
	c.playing = contestants
	for i := range contestants {
		n := w.serving(oneOf(r, w.nodes...), r)
		if i < 2 {
			n = replicas[i%len(replicas)]
		}
		first := c.draw()
		if openings != nil {
			first = c.command(openings[i%len(openings)], 0)
		}
		c.play(n, first, r.between(1, contestCommands))
	}
}

// play sends so many commands of a client, one after the other.
func (c *contest) play(n *node, next command, left int) {
	if left == 0 {
		c.leave()
		return
	}
	c.w.after(c.r.around(c.w.plan.trip()/3), nil, func() {
		c.send(n, next, func() { c.play(n, c.draw(), left-1) })
	})
}

// send calls then after the answer, or at once if the node takes no command.
func (c *contest) send(n *node, cmd command, then func()) {
	w := c.w
	if w.phase != chaos || !n.up || len(n.parts) == 0 || !n.poller.takesClients() {
		then()
		return
	}
	w.guests++
	rec := w.invoke(w.plan.clients+w.guests, n, []command{cmd}, [2]quorum.Choice{atQuorum, atQuorum}, false, w.plan.deadline)
	w.begin(n, rec, &client{w: w, guest: true, told: func(*record) { then() }})
}

func (c *contest) leave() {
	c.playing--
	if c.playing > 0 {
		return
	}
	for _, n := range c.w.nodes {
		n.hiccup = nil
	}
	c.rest()
}

func (c *contest) mayWrite() bool {
	open := 0
	for _, t := range c.w.keys[c.key].touched {
		open += int(b2u(t.rec.outcome == unknown && len(t.rec.evaluations) > 0))
	}
	return open < maxOpen
}

func (c *contest) draw() command {
	var weights [verbs]int
	writes := c.mayWrite()
	for v, form := range &strictCommands[c.w.plan.keys[c.key].shape] {
		if writes || verb(v).reads() {
			weights[v] = form.weight
		}
	}
	return c.command(verb(c.r.pick(weights[:])), c.r.IntN(strictMembers))
}

func (c *contest) command(v verb, member int) command {
	cmd := command{key: c.key, verb: v, form: strictCommands[c.w.plan.keys[c.key].shape][v].text}
	if strings.Contains(cmd.form, "M") {
		cmd.field = fieldName(member)
	}
	return cmd
}

// isStrict reports whether an operation is on a strict key.
func (p *plan) isStrict(rec *record) bool { return p.keys[rec.commands[0].key].class == classStrict }

// byDefault reports whether an operation runs at the default level, or above.
func (r *record) byDefault() bool {
	level := r.levels[b2u(r.write)]
	return level == atQuorum || level == atLinear || level == quorum.Choice{Level: quorum.All}
}
