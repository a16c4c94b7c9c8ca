package health

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

const (
	// maxAsked limits how many peers a node compares itself with, so that the cost does not grow with the cluster.
	maxAsked = 6
	// patience is how long a sample waits for the next answer.
	patience = 100 * time.Millisecond
	// answerLasts is how long an answer is used. A slow node gets its answers late, so they count for later samples.
	answerLasts = 3 * sickness.Interval
)

// poller asks the peers. One goroutine uses it.
type poller struct {
	view *view.View
	asks *ask.Exchange

	poll    *ask.Poll
	answers []answer // at most one for each peer
}

type answer struct {
	from   object.NodeID
	asked  time.Time
	vitals sickness.Vitals
}

// vitals returns the recent vitals of some peers. With probeTier they check their tiers, which shows in later answers.
func (s *poller) vitals(probeTier bool) (peers []sickness.Vitals) {
	if s.poll == nil {
		s.poll = s.asks.Poll()
	}
	ids, asked := s.reachable(), time.Now()
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	for _, id := range ids[:min(len(ids), maxAsked)] {
		s.poll.Ask(id, ask.Vitals, appendFlag(nil, probeTier), func(body []byte, err error) {
			if v, ok := parseVitals(body); ok && err == nil {
				s.answers = append(slices.DeleteFunc(s.answers, func(a answer) bool { return a.from == id }), answer{id, asked, v})
			}
		})
	}
	for more := true; more; {
		more = s.poll.Next(patience)
	}
	s.answers = slices.DeleteFunc(s.answers, func(a answer) bool { return time.Since(a.asked) > answerLasts })
	for _, a := range s.answers {
		peers = append(peers, a.vitals)
	}
	return peers
}

// behind returns sickness.Sample.Behind.
func (s *poller) behind() bool {
	ids := s.reachable()
	behind := len(ids) == 0
	s.asks.AskEach(ids, ask.Behind, nil, sickness.Interval, func(body []byte, err error) {
		behind = behind || err != nil || parseFlag(body)
	})
	return behind
}

// reachable returns the peers to ask. They are in this datacenter if it has other members, so that a node's health depends neither on
// the machines of another datacenter nor on the link to them.
func (s *poller) reachable() []object.NodeID {
	ids := s.view.Others()
	if slices.ContainsFunc(ids, s.view.Near) {
		ids = slices.DeleteFunc(ids, func(id object.NodeID) bool { return !s.view.Near(id) })
	}
	return s.view.ReachableOthers(ids)
}

func appendFlag(dst []byte, set bool) []byte {
	if set {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func parseFlag(body []byte) bool { return bytes.Equal(body, appendFlag(nil, true)) }

func appendVitals(dst []byte, v sickness.Vitals) []byte {
	dst = appendFlag(dst, v.Full)
	for _, d := range []time.Duration{v.Sync, v.Log, v.Lag} {
		dst = binary.BigEndian.AppendUint64(dst, uint64(d))
	}
	return append(dst, byte(v.Tier))
}

func parseVitals(body []byte) (sickness.Vitals, bool) {
	r := codec.NewReader(body, ask.ErrMalformed)
	v := sickness.Vitals{Full: r.Uint8() != 0, Sync: time.Duration(r.Uint64()), Log: time.Duration(r.Uint64()), Lag: time.Duration(r.Uint64())}
	v.Tier = sickness.Tier(r.Uint8())
	return v, r.Err() == nil
}
