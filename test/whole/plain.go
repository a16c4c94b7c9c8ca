package whole

import (
	"fmt"
	"time"

	"github.com/rondokv/rondo/test/ledger"
)

// Plain is a workload of SET, GET and INCR in equal parts. It checks that no read misses an acknowledged write.
type Plain struct {
	Prefix  string // of the keys
	Clients int
	Keys    int // how many keys each client overwrites, and how many counters all clients share
	Rate    int // commands a second, of all clients
}

// Add is the Workload.
func (p Plain) Add(l *Load) {
	registers, counters := make([]ledger.Register, p.Clients*p.Keys), make([]ledger.Counter, p.Keys)
	for i := range registers {
		registers[i].Key = fmt.Sprint(p.Prefix, "register:", i)
	}
	for i := range counters {
		counters[i].Key = fmt.Sprint(p.Prefix, "counter:", i)
	}
	for me := range p.Clients {
		l.Repeat(fmt.Sprint(p.Prefix, "plain", me), time.Duration(p.Clients)*time.Second/time.Duration(p.Rate), func(c *Client) ledger.Outcome {
			switch i := c.Rand.IntN(p.Keys); c.Rand.IntN(6) {
			case 0, 1:
				return l.overwrite(c, &registers[me*p.Keys+i])
			case 2, 3:
				return l.increment(c, &counters[i])
			case 4:
				return l.readRegister(c, &registers[c.Rand.IntN(len(registers))])
			default:
				return l.readCounter(c, &counters[i])
			}
		})
	}
	l.AtEnd(func(c *Client) {
		for i := range registers {
			r := &registers[i]
			l.Check(r.Judge(r.Floor(), stateOf(c.Must("GET", r.Key))))
		}
		for i := range counters {
			k := &counters[i]
			l.Check(k.Judge(k.Floor(), Number(c.Must("GET", k.Key))))
		}
	})
}

func stateOf(reply any) ledger.State {
	return ledger.State{Number: Number(reply), Absent: reply == nil}
}

func (l *Load) overwrite(c *Client, r *ledger.Register) ledger.Outcome {
	number := r.Send(ledger.State{})
	_, outcome := c.Do("SET", r.Key, number)
	l.Check(r.End(number, outcome))
	return outcome
}

func (l *Load) readRegister(c *Client, r *ledger.Register) ledger.Outcome {
	floor := r.Floor()
	reply, outcome := c.Do("GET", r.Key)
	if outcome == ledger.OK {
		l.Check(r.Judge(floor, stateOf(reply)))
	}
	return outcome
}

func (l *Load) increment(c *Client, k *ledger.Counter) ledger.Outcome {
	floor := k.Send()
	reply, outcome := c.Do("INCR", k.Key)
	k.End(outcome)
	if outcome == ledger.OK {
		l.Check(k.JudgeReply(floor, Number(reply)))
	}
	return outcome
}

func (l *Load) readCounter(c *Client, k *ledger.Counter) ledger.Outcome {
	floor := k.Floor()
	reply, outcome := c.Do("GET", k.Key)
	if outcome == ledger.OK {
		l.Check(k.Judge(floor, Number(reply)))
	}
	return outcome
}
