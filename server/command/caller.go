package command

import (
	"strconv"
	"strings"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/rights"
)

// Errors of redis.call, as Redis 7.0 words them.
const (
	errUnknownCall resp.Error = "ERR Unknown Redis command called from script"
	errCallArity   resp.Error = "ERR Wrong number of args calling Redis command from script"
	errNotAllowed  resp.Error = "ERR This Redis command is not allowed from script"
	errReadOnly    resp.Error = "ERR Write commands are not allowed from read-only scripts."
	errNoCommand   resp.Error = "ERR The user executing the script can't run this command or subcommand"
	errNoKeys      resp.Error = "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments"
	errNoChannels  resp.Error = "ERR The user executing the script can't publish to the channel mentioned in the command"
)

// errNoDatabase has the words of Valkey 9.1.
const errNoDatabase resp.Error = "ERR ACL failure in script: No permissions to access database"

// ScriptOptions are the parameters of NewScript.
type ScriptOptions struct {
	Name     string          // see Program.Name
	Code     Code            // may be nil
	Keys     []object.KeyRef // the declared keys
	Args     int             // the number of other arguments
	DB       uint8
	ReadOnly bool
	Table    Table
	Layout   Layout
	Services *Services // nil: the commands that need a server are refused
}

// Code is the source of a script.
type Code interface {
	// Confined reports whether the script can touch only the keys that it declares. It may say false when in doubt.
	Confined() bool
}

// Services is what scripts need of a server. Any goroutine may call the functions.
type Services struct {
	// Receivers returns what PUBLISH would reply to the client that the options describe. It is called with partitions locked.
	Receivers func(m *Message, client Options) int
	// Subscribers replaces Receivers if that is nil.
	Subscribers func(shard bool, channel []byte) int
	// Prepare asks other nodes for the facts that Receivers or Run needs for a command. It returns a function that waits for the answers, or
	// nil if the node has the facts. It must not wait itself, and may be nil.
	Prepare func(cmd *resp.Command, args [][]byte, client Options) (wait func())
	// Run runs or refuses any other command that is not an operation on keys. It is called with partitions locked, so it must not lock one.
	Run func(c *Caller, cmd *resp.Command, args [][]byte) resp.Value
	// SkipClock moves the node's clock on by n readings, which begin at present or later, and returns the first. It must not wait.
	// If it is nil, TIME shows the stamp of the operation.
	SkipClock func(present object.HLC, n int) object.HLC
	// Busy is called again and again while scripts keep keys for long, so that other operations do not time out. It must not wait, and may be nil.
	Busy func()
	// TracksUses reports whether a Report must have the keys that its script uses. It is nil if uses are never tracked.
	TracksUses func() bool
	// Tiered says that the node has a storage tier. The clock of a script then stops while it loads rows.
	Tiered bool
	// Databases is that of Limits.
	Databases int
	// Pool may be nil.
	Pool Pool
}

// Limiter holds the limits of a running script. The script engine implements it.
type Limiter interface {
	// MaxMemory returns script-max-memory in bytes.
	MaxMemory() int
	// TooLarge returns the error that ends a script which needs more memory.
	TooLarge() resp.Error
	// Stopped returns the error that ends a script which was killed or has run too long, else nothing. Long commands call it now and then.
	Stopped() resp.Error
	// Wait calls wait, whose time does not count as the script's.
	Wait(wait func())
}

// Caller runs the commands of one script. A method may end the evaluation with a panic, which must pass through the script engine.
type Caller struct {
	*Steps // of the running evaluation; in a transaction they belong to the transaction's program

	opt    ScriptOptions
	main   func(c *Caller) resp.Value
	db     uint8
	report Report
	time   scriptTime
	clock  *ScriptClock // nil until the script calls os.clock
	took   int64        // see Took
}

// NewScript returns the operation that runs a script. main is called as that of NewProgram.
func NewScript(o ScriptOptions, main func(c *Caller) resp.Value) *Program {
	both := new(struct { // one allocation
		Program
		caller Caller
	})
	both.caller.opt, both.caller.main = o, main
	p := &both.Program
	p.init(o.Keys, both.caller.run)
	p.caller, p.layout = &both.caller, o.Layout
	if o.Args >= maxBatchRows && !o.ReadOnly { // more stamps would keep a shorter script out of batches
		p.ticks = ticksFor(p.ticks, o.Args)
	}
	if o.Services != nil {
		p.pool = o.Services.Pool
	}
	return p
}

// run evaluates the script once.
func (c *Caller) run(s *Steps) resp.Value {
	c.Steps, c.db, c.time.shown = s, c.opt.DB, false
	s.scripts++
	c.took, s.tiered = 0, c.opt.Services != nil && c.opt.Services.Tiered
	if c.clock != nil {
		c.clock.rewind()
	}
	c.report.reset()
	reply := c.main(c)
	s.limiter = nil // the other commands of a transaction have no limits
	c.report.ended(&reply)
	return reply
}

// ReadOnly reports whether an operation is a script that may neither write nor publish.
func ReadOnly(op Op) bool {
	p := programOf(op)
	return p != nil && p.caller != nil && p.caller.opt.ReadOnly
}

// Limit sets the limits of the script. REQUIRES: it is called before the first Call of each evaluation.
func (c *Caller) Limit(l Limiter) { c.limiter = l }

// busyNanos is after how much time of an evaluation's scripts Services.Busy is called, and called again.
const busyNanos = 50e6

// Took records for how many ns the script has run so far, without its waits.
func (c *Caller) Took(nanos int64) {
	c.ran, c.took = c.ran+nanos-c.took, nanos
	if s := c.opt.Services; c.ran >= busyNanos && len(c.v.Keys) > 0 && s != nil && s.Busy != nil {
		c.ran = 0
		s.Busy()
	}
}

// Waited records a Limiter.Wait of so many ns. A wait for the tier keeps the node busy, since other operations may wait for the script.
func (c *Caller) Waited(nanos int64) {
	if c.tiered && !c.remote {
		c.ran += nanos
	}
}

// Abort ends the script with an error that redis.pcall cannot catch, and discards its writes. It does not return.
func (c *Caller) Abort(why resp.Error) { panic(why) }

// DB returns the database that the script has selected.
func (c *Caller) DB() uint8 { return c.db }

// Options returns the options that the client's node gave the operation.
func (c *Caller) Options() Options { return c.p.options }

// Allowed reports whether the script's user may run a command, and whether the command exists.
func (c *Caller) Allowed(args [][]byte) (allowed, known bool) {
	facts, _ := c.find(args)
	if facts == nil {
		return false, false
	}
	return c.verdict(facts, args).Reason == rights.Allowed, true
}

func (c *Caller) verdict(facts *resp.Command, args [][]byte) rights.Verdict {
	if c.p.options.Rights == nil {
		return rights.Verdict{}
	}
	c.checkStopped() // many patterns take far longer than the engine reckons for a command
	return c.scope().Check(facts, args)
}

// scope returns the rights of the script's user. REQUIRES: the user is restricted.
func (c *Caller) scope() rights.Scope { return c.p.options.Rights.In(c.db, c.databases()) }

// databases returns how many databases the script can select.
func (c *Caller) databases() int {
	if c.opt.Services == nil {
		return object.DefaultDBs
	}
	return max(c.opt.Services.Databases, object.DefaultDBs)
}

// Call checks and runs one command, and returns its reply. It keeps args. REQUIRES: args is not empty.
func (c *Caller) Call(args [][]byte) resp.Value {
	facts, row := c.find(args)
	if bad := c.check(facts, args); bad != "" {
		c.report.reject(facts, string(bad))
		return bad.Value()
	}
	var reply resp.Value
	if row != nil {
		reply = c.onKeys(row, args)
	} else {
		reply = c.other(facts, args)
	}
	if reply.IsError() && reply.Str == string(resp.ErrOOM) {
		c.report.reject(facts, reply.Str)
		return reply
	}
	c.report.count(facts, &reply)
	if c.p.options.Monitored && !facts.Is(resp.SkipMonitor) && !facts.Is(resp.Admin) {
		c.report.show(c.db, args)
	}
	return reply
}

// check returns why a command may not run, or nothing.
func (c *Caller) check(facts *resp.Command, args [][]byte) resp.Error {
	switch {
	case facts == nil:
		return ExplainUnknown(errUnknownCall, args[0])
	case !facts.ArityOK(len(args)):
		return errCallArity
	case facts.Is(resp.NoScript):
		return errNotAllowed
	}
	if v := c.verdict(facts, args); v.Reason != rights.Allowed {
		c.report.deny(v.Reason, v.Object(facts, args))
		return [...]resp.Error{
			rights.NoCommand: errNoCommand, rights.NoKey: errNoKeys, rights.NoChannel: errNoChannels, rights.NoDatabase: errNoDatabase,
		}[v.Reason]
	}
	switch {
	case facts.Name == "migrate": // a script would hold its locks while it waits for the target
		return errNotAllowed
	case c.opt.ReadOnly && (facts.Is(resp.Write) || facts.Publishes()):
		return errReadOnly
	case c.p.options.Rights != nil:
		return c.scope().CheckPatterns(facts, args)
	}
	return ""
}

// find returns the facts of a command, and its row if it is an operation on keys.
func (c *Caller) find(args [][]byte) (*resp.Command, *Command) {
	var room [32]byte // more than the longest name
	if len(args[0]) > len(room) {
		return nil, nil
	}
	lower := room[:len(args[0])]
	for i, b := range args[0] {
		if b == '|' {
			return nil, nil
		}
		if lower[i] = b; 'A' <= b && b <= 'Z' {
			lower[i] = b | 0x20
		}
	}
	if row := c.opt.Table[string(lower)]; row != nil {
		return row.Facts, row
	}
	name := string(lower)
	facts := resp.Lookup(name)
	if facts != nil && len(facts.Subcommands) > 0 && len(args) > 1 {
		name += "|" + strings.ToLower(string(args[1]))
		facts = resp.Lookup(name)
	}
	return facts, c.opt.Table[name]
}

func (c *Caller) onKeys(row *Command, args [][]byte) resp.Value {
	op, reply := row.Parse(args, c.db)
	if row.Facts.Is(resp.Write) && !OverLimit(op) {
		c.Admit() // as in Redis, also if the command changes nothing
	}
	if op == nil {
		return reply
	}
	if row.Facts.Is(resp.ReadOnly) {
		reply = c.Read(op)
	} else {
		reply = c.Steps.Call(op)
	}
	hits, misses := row.Hits.Found(op, args, &reply)
	c.report.Hits += hits
	c.report.Misses += misses
	if s := c.opt.Services; s != nil && s.TracksUses != nil && s.TracksUses() {
		f := Finished{Facts: row.Facts, Hits: row.Hits, Use: row.Use, DB: c.db, Args: args, Op: op, Reply: reply}
		f.EachUse(c.report.uses.add)
	}
	return reply
}

// other runs a command that is not an operation on keys.
func (c *Caller) other(facts *resp.Command, args [][]byte) resp.Value {
	switch facts.Name {
	case "ping":
		switch len(args) {
		case 1:
			return resp.Pong()
		case 2:
			return resp.Bulk(args[1])
		}
		return resp.WrongArity(facts.Name).Value()
	case "echo":
		return resp.Bulk(args[1])
	case "time":
		now := c.time.micros(c.Steps, c.opt.Services)
		return resp.Array(resp.BulkString(strconv.FormatInt(now/1e6, 10)), resp.BulkString(strconv.FormatInt(now%1e6, 10)))
	case "select":
		return c.selectDB(args[1])
	}
	if c.opt.Services == nil {
		return resp.NotSupported(facts.Name, "the script runs without a server").Value()
	}
	c.prepare(facts, args)
	if facts.Publishes() {
		return c.publish(facts.Name == "spublish", args[1], args[2])
	}
	c.checkStopped() // these commands take far longer than the engine reckons for one
	return c.opt.Services.Run(c, facts, args)
}

// prepare waits for Services.Prepare. An evaluation in one slot locks its partition, and may block the link that brings the answer. So it
// ends, and the script runs again over all slots.
func (c *Caller) prepare(facts *resp.Command, args [][]byte) {
	if c.opt.Services.Prepare == nil {
		return
	}
	wait := c.opt.Services.Prepare(facts, args, c.Options())
	switch {
	case wait == nil:
	case c.remote || len(c.v.Keys) == 0:
		c.LeaveBatch()
		c.limiter.Wait(wait)
	case c.p.reach == ReachTry:
		panic(more{})
	}
}

func (c *Caller) selectDB(arg []byte) resp.Value {
	db, bad := ParseDB(arg, c.databases())
	if bad != "" {
		return bad.Value()
	}
	c.db = db
	return resp.OK()
}

// publish keeps a message until the script is done.
func (c *Caller) publish(shard bool, channel, payload []byte) resp.Value {
	services := c.opt.Services
	c.hold(ChangeCost + len(channel) + len(payload))
	m := &Message{Shard: shard, Channel: channel, Payload: payload}
	c.noteMessage(*m)
	if services.Receivers == nil {
		return resp.Int(int64(services.Subscribers(shard, channel)))
	}
	return resp.Int(int64(services.Receivers(m, c.Options())))
}
