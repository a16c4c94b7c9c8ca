package route

import "github.com/rondokv/rondo/cluster/quorum"

// Path is a way to run an operation.
type Path uint8

const (
	// Unchosen is the path of an operation for which Choose has yet to be called.
	Unchosen Path = iota
	// Local runs under the lock of one partition of a standalone node.
	Local
	// Joint runs under the locks of several partitions of a standalone node.
	Joint
	// Quorum reads or writes as many replicas as the level needs.
	Quorum
	// Register runs as a transaction in the register of one partition.
	Register
	// TwoPhase runs as a transaction over the registers of several slots, with two-phase commit.
	TwoPhase
	// AtHome is TwoPhase in a batch, which the leader of one of the slots coordinates. Only Path.After returns it.
	AtHome
	// BySlot splits the operation. Each part has its own path, and the whole is not atomic.
	BySlot
)

// String returns the name of the path.
func (p Path) String() string {
	return [...]string{"unchosen", "local", "joint", "quorum", "register", "two-phase commit", "at home", "slot by slot"}[p]
}

// Operation has the facts of an operation that decide its path.
type Operation struct {
	Write bool
	// Level is the write level of a write, and the read level of a read.
	Level        quorum.Choice
	SeveralSlots bool
	// Divisible marks an operation that may run slot by slot: MGET, MSET, DEL and their variants, XREAD, XREADGROUP, blocking pops, and a
	// MULTI without WATCH, scripts or commands such as RENAME.
	Divisible bool
	// Compound marks MULTI, a script, or a command on several keys. It matters only for a write in a cluster.
	Compound bool
	// Dependent marks a write whose reply or result depends on the old state of its keys. That is every write except a blind SET.
	Dependent bool
	// OneSlotDB marks an operation in a one-slot database. Its applications expect a single Redis, so every write must run exactly once.
	OneSlotDB bool
	// InTransaction marks an operation that belongs to a transaction at any level: a step of two-phase commit, a request to a home, the
	// repeat of a transaction, or an operation that a peer has forwarded to the register.
	InTransaction bool
	// Flush marks FLUSHDB or FLUSHALL on one partition. An entry of the register has no place for a flush.
	Flush bool
}

// Cluster has the facts of a cluster that decide the path of an operation.
type Cluster struct {
	Standalone bool
	// Replicas is the number of replicas of the operation's first slot.
	Replicas int
	// MultiBySlot is the setting multi-by-slot.
	MultiBySlot bool
}

// Route is how an operation runs. It travels with the operation, in request.Request.Route.
type Route struct {
	Path Path
	// Atomic is the value for request.Request.Atomic. It says that the operation needs the register if its level is a majority.
	Atomic bool
	// replicas is Cluster.Replicas if the path is Quorum or Register.
	replicas uint8
}

// Choose returns the route of an operation.
func Choose(op Operation, c Cluster) Route {
	switch {
	case c.Standalone && op.SeveralSlots:
		return Route{Path: Joint}
	case c.Standalone:
		return Route{Path: Local}
	case op.SeveralSlots && op.splits(c):
		return Route{Path: BySlot}
	case op.SeveralSlots:
		return Route{Path: TwoPhase}
	}
	r := Route{Path: Quorum, replicas: uint8(c.Replicas)}
	runsOnce := op.Compound || op.Dependent || op.OneSlotDB
	r.Atomic = op.Write && runsOnce
	if !op.Flush && (op.InTransaction || op.linear() || r.Atomic && op.majority(c)) {
		r.Path = Register
	}
	return r
}

// Fits reports whether the route was chosen for one slot of such a cluster. The number of replicas decides whether ONE or TWO is a majority.
func (r Route) Fits(c Cluster) bool {
	if c.Standalone {
		return r.Path == Local
	}
	return (r.Path == Quorum || r.Path == Register) && int(r.replicas) == c.Replicas
}

func (op Operation) splits(c Cluster) bool {
	bySlot := c.MultiBySlot || !op.majority(c)
	return op.Divisible && !op.linear() && bySlot
}

func (op Operation) linear() bool { return op.Level.Level == quorum.Linear }

// majority reports whether the level is QUORUM or above.
func (op Operation) majority(c Cluster) bool {
	return !op.Level.Sloppy && op.Level.Level.Majority(c.Replicas)
}
