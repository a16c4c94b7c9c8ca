package script

import (
	"crypto/sha1"
	"encoding/hex"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/lua"
)

// Options are the parameters of an Engine.
type Options struct {
	// Now returns a monotonic clock in ns, by which scripts are ended that run too long.
	Now func() int64
	// Layout says where the keys lie that scripts touch.
	Layout command.Layout
	// Catalog holds the function libraries; nil: they are kept in memory only.
	Catalog *catalog.Catalog
	// Log takes what scripts log, at a level of Redis from 0 (debug) to 3 (warning); nil: it is dropped.
	Log func(level int, text string)
}

// Engine runs scripts. Its methods may be called concurrently.
type Engine struct {
	opt       Options
	compiler  compiler
	scripts   *cache
	libraries *Libraries
	machines  sync.Pool // of *machine
	habits    Habits

	limits   atomic.Pointer[Limits]
	ring     atomic.Pointer[Ring]
	full     atomic.Pointer[func() bool]
	services atomic.Pointer[command.Services]

	running atomic.Int64
	kills   atomic.Int64 // grows with each SCRIPT KILL
	current atomic.Pointer[runningFunction]
}

// Script is a compiled script.
type Script struct {
	Hash, Source string

	code *lua.Chunk
	mode mode

	examined sync.Once
	confined bool
}

// maxSource limits the length of a script or library, and so the time and memory that its compilation takes.
const maxSource = 4 << 20

const errSource resp.Error = "ERR the script is longer than 4 MB"

// NewEngine returns an engine without scripts.
func NewEngine(o Options) *Engine {
	if o.Now == nil {
		start := time.Now()
		o.Now = func() int64 { return int64(time.Since(start)) }
	}
	if o.Catalog == nil {
		o.Catalog = catalog.New(catalog.Options{})
	}
	e := &Engine{opt: o, scripts: newCache(maxSentBytes, maxLoadedBytes)}
	e.libraries = &Libraries{engine: e, catalog: o.Catalog, compilation: new(compilation)}
	e.SetLimits(DefaultLimits())
	e.SetRing(Ring{Script: func(string) (string, bool) { return "", false }})
	return e
}

// Libraries returns the function libraries.
func (e *Engine) Libraries() *Libraries { return e.libraries }

// Ring is how the engine reaches the other nodes.
type Ring struct {
	// Script returns the source of a script; false: no node has it.
	Script func(hash string) (string, bool)
}

// SetRing tells the engine of other nodes.
func (e *Engine) SetRing(r Ring) { e.ring.Store(&r) }

// SetLimits changes the limits of scripts that begin from now on.
func (e *Engine) SetLimits(l Limits) { e.limits.Store(&l) }

// Load is SCRIPT LOAD: it compiles a script and caches it.
func (e *Engine) Load(source string) (*Script, resp.Error) { return e.load(source, loaded) }

// load keeps only a copy of source.
func (e *Engine) load(source string, from origin) (*Script, resp.Error) {
	if len(source) > maxSource {
		return nil, errSource
	}
	if s := e.scripts.withSource(source, from); s != nil {
		return s, ""
	}
	s, bad := e.compile(strings.Clone(source))
	if bad != "" {
		return nil, bad
	}
	return e.scripts.add(s, from), ""
}

func (e *Engine) compile(source string) (*Script, resp.Error) {
	m, text, bad := scriptHeader(source)
	if bad != "" {
		return nil, bad
	}
	code, err := e.compiler.compile(text, "@user_script")
	if err != nil {
		return nil, resp.Error("ERR Error compiling script (new function): " + err.Error())
	}
	return &Script{Hash: HashOf(source), Source: source, code: code, mode: m}, ""
}

const hashLength = 2 * sha1.Size

// HashOf returns the name of a script: its SHA-1 in hexadecimal.
func HashOf(source string) string {
	sum := sha1.Sum(bytesOf(source))
	return hex.EncodeToString(sum[:])
}

// Find returns the script that has a hash, in upper or lower case, or nil. It fetches a script that only other nodes have.
func (e *Engine) Find(hash string) *Script {
	if len(hash) != hashLength {
		return nil
	}
	hash = strings.ToLower(hash)
	if s := e.scripts.withHash(hash); s != nil {
		return s
	}
	source, ok := e.ring.Load().Script(strings.Clone(hash))
	if !ok {
		return nil
	}
	s, _ := e.load(source, sent)
	return s
}

// Source returns the source of a script that this node has.
func (e *Engine) Source(hash string) (string, bool) {
	s := e.scripts.withHash(hash)
	if s == nil {
		return "", false
	}
	return s.Source, true
}

// Cached returns the number of cached scripts and the memory that they take.
func (e *Engine) Cached() (scripts, bytes int) { return e.scripts.size() }

// Flush empties the cache of scripts.
func (e *Engine) Flush() { e.scripts.flush() }

// Kill ends all scripts that run on this node, and reports whether there are any.
func (e *Engine) Kill() bool {
	if e.running.Load() == 0 {
		return false
	}
	e.kills.Add(1)
	return true
}

// start returns a machine for one run, which finish must end. c is nil for the load of a library; only a load may have a timeout.
func (e *Engine) start(c *command.Caller, timeout time.Duration) *machine {
	vm, _ := e.machines.Get().(*machine)
	if vm == nil {
		vm = newMachine(e)
	}
	vm.begin(c, timeout)
	if vm.budget.killable() {
		e.running.Add(1)
	}
	return vm
}

func (e *Engine) finish(vm *machine) {
	if vm.budget.killable() {
		e.running.Add(-1)
	}
	vm.end()
	e.machines.Put(vm)
}

// program returns the operation that runs a script.
func (e *Engine) program(s *Script, table command.Table, keys []object.KeyRef, args [][]byte, db uint8, readOnly bool) *command.Program {
	o := e.scriptOptions(s.Hash, table, keys, db, readOnly || s.mode.readOnly)
	o.Code, o.Args = s, len(args)
	return command.NewScript(o, func(c *command.Caller) resp.Value {
		if bad := e.admit(c, s.mode); bad != "" {
			return bad.Value()
		}
		vm := e.start(c, 0)
		defer e.finish(vm)
		return vm.runScript(s, keys, args)
	})
}

// SetServices connects the engine with a server. Before, scripts can run only commands on keys.
func (e *Engine) SetServices(s command.Services) { e.services.Store(&s) }

// scriptOptions returns the options of a script or function that is called with keys.
func (e *Engine) scriptOptions(name string, table command.Table, keys []object.KeyRef, db uint8, readOnly bool) command.ScriptOptions {
	return command.ScriptOptions{Name: name, Keys: keys, DB: db, ReadOnly: readOnly, Table: table, Layout: e.opt.Layout, Services: e.services.Load()}
}
