package script

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/script/lua"
)

// Limits are what one script may take.
type Limits struct {
	Time   time.Duration
	Memory int64 // bytes of its values
	// Wait is how long an operation may take on a ring of several nodes; 0: as long as it likes. A script runs twice there.
	Wait time.Duration
}

// DefaultLimits are those of a server without settings.
func DefaultLimits() Limits { return Limits{Time: 5 * time.Second, Memory: 64 << 20} }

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
	limits    atomic.Pointer[Limits]
	machines  sync.Pool // of *machine
	running   atomic.Int64
	kills     atomic.Int64 // grows with each SCRIPT KILL
	current   atomic.Pointer[runningFunction]
	full      atomic.Pointer[func() bool]
	services  atomic.Pointer[command.Services]
	libraries *Libraries

	mu      sync.Mutex
	scripts map[string]*Script // by hash
	kept    int                // bytes of their sources
	fetch   Ring
}

// Script is a compiled script.
type Script struct {
	Hash, Source string

	proto *lua.FunctionProto
	mode  mode
}

// maxSource bounds the length of a script: what it takes once it is compiled is some times that.
const maxSource = 4 << 20

// maxScripts and maxKept bound how many scripts are kept, and their sources. Where there are more, all are forgotten, as by SCRIPT FLUSH.
const (
	maxScripts = 100_000
	maxKept    = 256 << 20
)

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
	e := &Engine{opt: o, scripts: make(map[string]*Script)}
	e.libraries = &Libraries{engine: e, catalog: o.Catalog}
	e.SetLimits(DefaultLimits())
	return e
}

// Libraries returns the function libraries.
func (e *Engine) Libraries() *Libraries { return e.libraries }

// Ring are the other nodes. They may know scripts that this one does not.
type Ring struct {
	// Script returns the source of a script; false: nobody knows it.
	Script func(hash string) (string, bool)
	// Alone reports whether there are other nodes at all.
	Alone func() bool
}

// SetRing tells the engine of other nodes.
func (e *Engine) SetRing(r Ring) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.fetch = r
}

func (e *Engine) ring() Ring {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.fetch
}

// SetLimits changes the limits of scripts that begin from now on.
func (e *Engine) SetLimits(l Limits) { e.limits.Store(&l) }

// Load compiles a script and keeps it, unless it is known.
func (e *Engine) Load(source string) (*Script, resp.Error) {
	hash := HashOf(source)
	if s := e.known(hash); s != nil {
		return s, ""
	}
	s, bad := compile(hash, source)
	if bad != "" {
		return nil, bad
	}
	return e.keep(s), ""
}

// keep keeps a script, and returns the one that is kept: several clients may have compiled it at once.
func (e *Engine) keep(s *Script) *Script {
	e.mu.Lock()
	defer e.mu.Unlock()
	if first := e.scripts[s.Hash]; first != nil {
		return first
	}
	if len(e.scripts) >= maxScripts || e.kept+len(s.Source) > maxKept {
		clear(e.scripts)
		e.kept = 0
	}
	e.scripts[s.Hash] = s
	e.kept += len(s.Source)
	return s
}

// known returns the script that has a hash, nil for none.
func (e *Engine) known(hash string) *Script {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.scripts[hash]
}

// Find returns the script that has a hash, in any case, also one that only another node knows. nil: there is none.
func (e *Engine) Find(hash string) *Script {
	if len(hash) != 40 {
		return nil
	}
	hash = strings.ToLower(hash)
	if s := e.known(hash); s != nil {
		return s
	}
	fetch := e.ring().Script
	if fetch == nil {
		return nil
	}
	source, ok := fetch(hash)
	if !ok {
		return nil
	}
	s, _ := e.Load(source)
	return s
}

// Source returns the source of a script that this node knows.
func (e *Engine) Source(hash string) (string, bool) {
	s := e.known(hash)
	if s == nil {
		return "", false
	}
	return s.Source, true
}

// Cached returns how many scripts the engine keeps, and the bytes of their sources.
func (e *Engine) Cached() (scripts, bytes int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.scripts), e.kept
}

// Flush forgets all scripts.
func (e *Engine) Flush() {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.scripts)
	e.kept = 0
}

// Kill ends all scripts that run on this node, and reports whether there are any.
func (e *Engine) Kill() bool {
	if e.running.Load() == 0 {
		return false
	}
	e.kills.Add(1)
	return true
}

func compile(hash, source string) (*Script, resp.Error) {
	if len(source) > maxSource {
		return nil, errSource
	}
	s := &Script{Hash: hash, Source: source}
	body := source
	if strings.HasPrefix(source, "#!") {
		line, _, ok := strings.Cut(source, "\n")
		if !ok {
			return nil, "ERR Invalid script shebang"
		}
		if bad := s.readFlags(line); bad != "" {
			return nil, bad
		}
		body = source[len(line):]
	}
	var err error
	if s.proto, err = lua.CompileSource(body, "@user_script"); err != nil {
		return nil, resp.Error("ERR Error compiling script (new function): " + err.Error())
	}
	return s, ""
}

// flagNames are the flags that a script or function may have, in the order in which Redis lists them.
var flagNames = []string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// readFlags reads the first line of a script: #!lua flags=a,b.
func (s *Script) readFlags(line string) resp.Error {
	words := strings.Fields(line)
	if words[0] != "#!lua" {
		return resp.Error("ERR Unexpected engine in script shebang: " + words[0])
	}
	var flags []string
	for _, word := range words[1:] {
		list, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return resp.Error("ERR Unknown lua shebang option: " + word)
		}
		for _, flag := range strings.Split(list, ",") {
			if flag == "" {
				continue
			}
			if !slices.Contains(flagNames, flag) {
				return resp.Error("ERR Unexpected flag in script shebang: " + flag)
			}
			flags = append(flags, flag)
		}
	}
	s.mode = declaredMode(flags)
	return ""
}

// run takes a machine for as long as fn runs.
func (e *Engine) run(c *command.Caller, fn func(vm *machine) resp.Value) resp.Value {
	vm, _ := e.machines.Get().(*machine)
	if vm == nil {
		vm = newMachine(e)
	}
	e.running.Add(1)
	defer func() {
		e.running.Add(-1)
		vm.end()
		e.machines.Put(vm)
	}()
	vm.begin(c)
	return fn(vm)
}

// program returns the operation that a script is.
func (e *Engine) program(s *Script, table command.Table, keys []object.KeyRef, args [][]byte, db uint8, readOnly bool) *command.Program {
	return command.NewScript(e.scriptOptions(table, keys, db, readOnly || s.mode.readOnly), func(c *command.Caller) resp.Value {
		if bad := e.admit(c, s.mode); bad != "" {
			return bad.Value()
		}
		return e.run(c, func(vm *machine) resp.Value {
			k, a := vm.arguments(keys, args)
			g := vm.L.G.Global
			g.RawSetString("KEYS", k)
			g.RawSetString("ARGV", a)
			vm.L.Push(vm.L.NewFunctionFromProto(s.proto))
			return vm.call(s.Hash, 0)
		})
	})
}
