package server

import (
	"bytes"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/stats"
)

// Hot keys are sampled at the client's node, where commands are counted: after a chunk, and after EXEC. So every way to run a command is
// covered, and a command that is refused or redirected does not count.

// sampledKeys limits how many keys of one command are counted. Of more keys, an evenly spread part stands for all.
const sampledKeys = 64

// keySampler passes one command of every few to the hot keys.
type keySampler struct {
	hot   *stats.HotKeys
	every int64
}

func (k keySampler) chunk(steps []*step) {
	for _, t := range steps {
		if t.e != nil {
			k.command(t.e, t.DB, t.Args)
		}
	}
}

func (k keySampler) transaction(x *execution) {
	for i, q := range x.queue {
		if !x.tx.Plans[i].Refused {
			k.command(q.e, x.tx.Plans[i].DB, q.args)
		}
	}
}

func (k keySampler) command(e *entry, db uint8, args [][]byte) {
	if rand.Int64N(k.every) != 0 || !e.cmd.HasKeys() {
		return
	}
	var room [8]resp.KeyRef
	keys, _ := e.cmd.AppendKeyRefs(room[:0], args) // none if the arguments are wrong
	stride := 1 + len(keys)/(sampledKeys+1)
	for i := rand.IntN(stride); i < len(keys); i += stride {
		name := args[keys[i].Pos]
		if stride == 1 && slices.ContainsFunc(keys[:i], func(r resp.KeyRef) bool { return bytes.Equal(args[r.Pos], name) }) {
			continue
		}
		k.hot.Add(db, name, e.write && keys[i].Flags&resp.KeyRO == 0, k.every*int64(stride))
	}
}
