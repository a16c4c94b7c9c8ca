package console

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/resp"
)

// maxLookups limits the lookups under way. Further lookups are refused.
const maxLookups = 2

// keyReply is what the replicas of a key hold.
type keyReply struct {
	Refusal string `json:"refusal,omitempty"` // if set, nothing else is

	Slot      int64     `json:"slot"`
	Partition int       `json:"partition"`
	Replicas  []replica `json:"replicas"`
	Agreement string    `json:"agreement"` // agree, differ, partial (not all replicas answered) or silent (none did)
	Hints     int       `json:"hints"`

	// These come from the replica that is least behind, so they are known without a quorum.
	Type     string `json:"type"`   // empty if no replica answered
	TTL      int64  `json:"ttl_ms"` // -1: none
	Bytes    int64  `json:"bytes"`
	Siblings int64  `json:"siblings"`

	Length  int64   `json:"length"` // bytes of a string, elements of a collection; -1: not known
	Preview preview `json:"preview"`
}

type replica struct {
	Node    string   `json:"node"`
	Address string   `json:"address"`
	State   string   `json:"state"`            // as in KEYINFO
	Behind  []string `json:"behind,omitempty"` // the fields that are newer on another replica
}

func (c *Console) key(r *http.Request) (any, *refusal) {
	v := c.visitorOf(r, time.Now())
	if v.refused != nil {
		return nil, v.refused
	}
	var asked struct {
		DB  uint8
		Key adminapi.Text
	}
	if refused := decode(r, &asked); refused != nil {
		return nil, refused
	}
	key := string(asked.Key)
	switch {
	case int(asked.DB) >= v.login.Databases():
		return keyReply{Refusal: fmt.Sprintf("There is no database %d. The databases are 0 to %d.", asked.DB, v.login.Databases()-1)}, nil
	case !v.login.MayReadIn(asked.DB, asked.Key):
		return keyReply{Refusal: "Your user may not read this key."}, nil
	case !v.login.MayIn(asked.DB, "KEYINFO", key):
		return keyReply{Refusal: "Your user may not run KEYINFO, which finds the replicas of a key."}, nil
	}
	select {
	case c.lookups <- struct{}{}:
		defer func() { <-c.lookups }()
	default:
		return nil, &refusal{http.StatusTooManyRequests, "The node is busy with other lookups. Try again."}
	}
	read := func(command string, args ...string) resp.Value {
		return v.login.Do(r.Context(), int(asked.DB), append([]string{command, key}, args...)...)
	}
	info := read("KEYINFO")
	if info.IsError() {
		return keyReply{Refusal: info.Str}, nil
	}
	reply := describeKey(info, c.node.API.Now())
	reply.Partition = c.node.API.PartitionOf(int(reply.Slot))
	reply.Length, reply.Preview = previewOf(read, reply.Type, reply.Bytes)
	return reply, nil
}

// nodeIDDigits is how many digits of a node's id in CLUSTER NODES are its id in the admin API.
const nodeIDDigits = 16

// describeKey reads a reply of KEYINFO.
func describeKey(info resp.Value, now time.Time) keyReply {
	k := keyReply{Slot: field(info, "slot").Int, Hints: len(field(info, "hints").Elems), TTL: -1}
	var answers []resp.Value
	for _, home := range field(info, "home_replicas").Elems {
		id := field(home, "node").Str
		r := replica{Node: id[:min(len(id), nodeIDDigits)], Address: field(home, "address").Str, State: field(home, "state").Str}
		for pair := range slices.Chunk(field(home, "lag").Elems, 2) {
			r.Behind = append(r.Behind, pair[0].Str)
		}
		if k.Replicas = append(k.Replicas, r); r.State == "alive" {
			answers = append(answers, home)
		}
	}
	if len(answers) == 0 {
		k.Agreement = "silent"
		return k
	}
	switch {
	case slices.ContainsFunc(k.Replicas, func(r replica) bool { return len(r.Behind) > 0 }):
		k.Agreement = "differ"
	case len(answers) < len(k.Replicas):
		k.Agreement = "partial"
	default:
		k.Agreement = "agree"
	}
	best := slices.MinFunc(answers, func(a, b resp.Value) int { return len(field(a, "lag").Elems) - len(field(b, "lag").Elems) })
	k.Type, k.Bytes, k.Siblings = field(best, "type").Str, field(best, "bytes").Int, field(best, "siblings").Int
	if at := field(best, "expire_at").Int; at > 0 {
		k.TTL = max(at-now.UnixMilli(), 0)
	}
	return k
}

// field returns a value of a map, or the zero value.
func field(m resp.Value, name string) resp.Value {
	for pair := range slices.Chunk(m.Elems, 2) {
		if pair[0].Str == name {
			return pair[1]
		}
	}
	return resp.Value{}
}
