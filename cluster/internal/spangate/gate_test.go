package spangate

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

// A transaction is named by its keys, one letter each. "?" makes it a read, and "!" a write at ALL. The key z belongs to a cache.
// Each line of a story is an input, and then all that runs after it. The members of a batch are joined with "+".
func TestStories(t *testing.T) {
	for name, story := range map[string]string{
		"no transaction overtakes an earlier one that wants its key": `
			send ?ab ?bc ?cd ?xy : ?ab ?xy
			end ?xy 1            : ?ab
			end ?ab 1            : ?bc
			end ?bc 1            : ?cd
			end ?cd 1            :`,
		"members that a batch leaves out come before later arrivals": `
			send ab ac ad ae : ab
			end ab 1         : ac+ad+ae
			send af          : ac+ad+ae
			end ac+ad+ae 2   : ae+af
			end ae+af 2      :`,
		"each member of a failed batch runs by itself": `
			send ab ac ad : ab
			end ab 1      : ac+ad
			end ac+ad 0   : ac ad
			end ac 1      : ad
			end ad 1      :`,
		"reads, other levels and keys of a cache join no batch": `
			send ab ac ?ad !ae az af : ab
			end ab 1                 : ac+af
			end ac+af 2              : ?ad
			end ?ad 1                : !ae
			end !ae 1                : az
			end az 1                 :`,
		"a follower goes on with its pipeline": `
			send ab ac ad,?xy,ef,gh : ab
			end ab 1                : ac+ad
			end ac+ad 2             : ?xy
			end ?xy 1               : ef+gh
			end ef+gh 0             : ef
			end ef 1                : gh
			end gh 1                :`,
		"a transaction bypasses the gate once no turn ends": `
			send ab ac xy : ab xy
			end xy 1      : ab
			expire ac     : ab
			expire ac     : ab ac
			end ac 1      : ab
			end ab 1      :`,
		"a member of a batch does not bypass the gate": `
			send ab ac ad : ab
			end ab 1      : ac+ad
			expire ad     : ac+ad
			expire ad     : ac+ad
			end ac+ad 2   :`,
	} {
		t.Run(name, func(t *testing.T) {
			d := newDriver()
			for line := range strings.Lines(strings.TrimSpace(story)) {
				input, want, _ := strings.Cut(line, ":")
				d.do(t, strings.Fields(input))
				if got := slices.Sorted(maps.Keys(d.running)); !slices.Equal(got, strings.Fields(want)) {
					t.Fatalf("%s\nbut these run: %v", line, got)
				}
			}
			if !d.gate.Idle() {
				t.Error("the gate is not idle")
			}
		})
	}
}

func TestAnswered(t *testing.T) {
	for _, c := range []struct {
		members int
		err     error
		want    int
	}{
		{1, dynamo.ErrTooLarge, 1},
		{3, nil, 2},
		{3, &dynamo.TimeoutError{Progress: dynamo.Unknown}, 2},
		{3, &dynamo.TimeoutError{Progress: dynamo.NotStarted}, 0},
		{3, dynamo.ErrTooLarge, 0},
	} {
		if got := Answered(batchOfTwo{}, c.members, c.err); got != c.want {
			t.Errorf("%d members, %v: %d, want %d", c.members, c.err, got, c.want)
		}
	}
}

type keysOp string

func (keysOp) Eval(*object.Input, *object.View, *object.Mutation) {}

func (o keysOp) Reads() (rs object.ReadSet) {
	for _, name := range []byte(o) {
		rs.Keys = append(rs.Keys, object.KeyRef{Name: []byte{name}})
	}
	return rs
}

type batchOfTwo struct{ keysOp }

func (batchOfTwo) Needs() dynamo.Needs     { return dynamo.Needs{} }
func (batchOfTwo) Outcome() dynamo.Outcome { return dynamo.Outcome{Batch: true, Members: 2} }

type driver struct {
	gate             *Gate[string]
	tickets, running map[string]*Ticket[string]
	ready            []*Ticket[string]
}

func newDriver() *driver {
	core := &dynamo.Options{
		Batch:    func(ops []dynamo.Op) (dynamo.Op, int) { return keysOp(""), len(ops) },
		Lifetime: func(name []byte) int64 { return int64(strings.Count(string(name), "z")) },
	}
	describe := func(name string) (dynamo.Op, Settings) {
		s := Settings{Write: name[0] != '?'}
		if name[0] == '!' {
			s.WriteLevel.Level = quorum.All
		}
		return keysOp(strings.TrimLeft(name, "?!")), s
	}
	return &driver{
		gate:    New(Options[string]{Core: core, Describe: describe}),
		tickets: map[string]*Ticket[string]{}, running: map[string]*Ticket[string]{},
	}
}

func (d *driver) do(t *testing.T, words []string) {
	switch words[0] {
	case "send":
		for _, pipeline := range words[1:] {
			ticket := d.gate.NewTicket(strings.Split(pipeline, ","))
			ticket.Wake = func() { d.ready = append(d.ready, ticket) }
			d.tickets[pipeline], d.ready = ticket, append(d.ready, ticket)
		}
	case "expire":
		d.gate.Expire(d.tickets[words[1]])
	case "end":
		answered, err := strconv.Atoi(words[2])
		if err != nil {
			t.Fatal(err)
		}
		d.gate.Finish(d.running[words[1]], answered)
		d.ready = append(d.ready, d.running[words[1]])
		delete(d.running, words[1])
	}
	for _, ticket := range d.ready {
		runs := ticket.Runs() || ticket.Next() && !d.gate.Enter(ticket)
		if runs {
			_, members := ticket.Work()
			d.running[strings.Join(members, "+")] = ticket
		}
	}
	d.ready = nil
}
