package tracking

import (
	"math"
	"slices"
	"sync/atomic"
)

const (
	// maxHeld limits the invalidations that wait for one client's replies. Beyond it, all keys are invalidated instead.
	maxHeld = 1 << 14
	// keptNames limits the memory of an idle client.
	keptNames = 64
)

// unanswered holds the commands of a client that have begun and have no reply yet, and the invalidations that must follow these replies.
// Commands are numbered from 1 within a chunk of the pipeline. Tracker.mu guards the fields, except where noted.
type unanswered struct {
	current int // the command that begins; only the connection's goroutine uses it

	names  map[uint64]naming // by the hash of a key
	anyKey int               // the last command that may touch keys which it does not name
	last   int               // the last command on keys
	held   []heldPush
	holds  atomic.Bool // held is not empty; read without the mutex
}

// naming describes the unanswered commands on one key.
type naming struct {
	last        int
	announcedBy int  // the last command that has announced the key to its replicas
	unannounced bool // a read has not announced the key
}

// announced reports whether the replicas have learned of the key before each read.
func (n naming) announced() bool { return n.announcedBy != 0 && !n.unannounced }

// heldPush is an encoded invalidation that follows the reply to a command.
type heldPush struct {
	after int
	bytes []byte
}

// name records that a command touches a key.
func (u *unanswered) name(hash uint64, command int) naming {
	if u.names == nil {
		u.names = make(map[uint64]naming)
	}
	n := u.names[hash]
	n.last = max(n.last, command)
	u.names[hash] = n
	return n
}

// lastOn returns the last command that may touch a key; 0 if there is none.
func (u *unanswered) lastOn(hash uint64) int { return max(u.names[hash].last, u.anyKey) }

func (u *unanswered) hold(after int, push []byte) {
	u.held = append(u.held, heldPush{after, push})
	u.holds.Store(true)
}

// release passes the invalidations to put that may follow the reply to a command.
func (u *unanswered) release(command int, put func([]byte)) {
	u.held = slices.DeleteFunc(u.held, func(h heldPush) bool {
		if h.after <= command {
			put(h.bytes)
		}
		return h.after <= command
	})
	u.holds.Store(len(u.held) > 0)
}

// end releases all invalidations, and ends the chunk.
func (u *unanswered) end(put func([]byte)) {
	u.release(math.MaxInt, put)
	if len(u.names) > keptNames {
		u.names = nil
	}
	clear(u.names)
	u.anyKey, u.last, u.held = 0, 0, nil
}
