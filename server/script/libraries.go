package script

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/lua"
)

// Libraries are the function libraries of the cluster. Their sources are records of the catalog, and each node compiles them for itself.
// The methods may be called concurrently. An error is a resp.Error or an error of catalog.Catalog.Change.
type Libraries struct {
	engine  *Engine
	catalog *catalog.Catalog
	*compilation
	repeatable bool // see Repeatable
}

// compilation is shared by all Libraries of an engine.
type compilation struct {
	compiling sync.Mutex // held while compiled is replaced
	compiled  atomic.Pointer[compiled]
}

// compiled are the libraries of one snapshot of the catalog.
type compiled struct {
	of        *catalog.Snapshot
	libraries libraries
	functions map[string]callable // by name in lower case
	// retryAt is when libraries that failed to load are tried again, by Options.Now; 0: none has failed.
	retryAt int64
}

type callable struct {
	library  *Library
	function *Function
}

// retryAfter is the pause between attempts to load a stored library. An attempt can fail by a time limit or by FUNCTION KILL.
const retryAfter = 10 * time.Second

// All returns the libraries that this node has, sorted by name. A library that failed to load here has no functions.
func (l *Libraries) All() []*Library { return l.current().libraries }

// Refresh fetches the changes that this node has missed from the other nodes.
func (l *Libraries) Refresh() { l.catalog.Refresh() }

// Repeatable returns the same libraries for a cluster client, which sends each change to every primary. The first primary makes the change
// for the whole cluster. So Load and Restore accept a library that exists with the same source, and Delete accepts a deleted library.
func (l *Libraries) Repeatable() *Libraries {
	repeatable := *l
	repeatable.repeatable = true
	return &repeatable
}

// rivals returns the libraries with which the added libraries must not conflict.
func (l *Libraries) rivals(now, added libraries) libraries {
	if !l.repeatable {
		return now
	}
	sources := added.sources()
	return slices.DeleteFunc(slices.Clone(now), func(lib *Library) bool { return sources[lib.Name] == lib.Source })
}

// Load adds a library and returns its name. With replace it may take the place of a library of that name.
func (l *Libraries) Load(source string, replace bool) (string, error) {
	name, _, bad := libraryHeader(source)
	if bad != "" {
		return "", bad
	}
	return name, l.change(func(now libraries) (catalog.Edit, resp.Error) {
		now = l.rivals(now, libraries{{Name: name, Source: source}})
		if !replace && now.named(name) != nil {
			return catalog.Edit{}, resp.Error("ERR Library '" + name + "' already exists")
		}
		lib, bad := l.engine.readLibrary(source, loadTimeout)
		if bad != "" {
			return catalog.Edit{}, bad
		}
		return catalog.Edit{Put: libraries{lib}.sources()}, now.admit(libraries{lib}, replace)
	})
}

// Delete removes a library.
func (l *Libraries) Delete(name string) error {
	return l.change(func(now libraries) (catalog.Edit, resp.Error) {
		repeated := l.repeatable && l.catalog.Snapshot().Deleted(catalog.Libraries, name)
		if now.named(name) == nil && !repeated {
			return catalog.Edit{}, "ERR Library not found"
		}
		return catalog.Edit{Delete: []string{name}}, ""
	})
}

// Flush removes all libraries.
func (l *Libraries) Flush() error {
	return l.change(func(libraries) (catalog.Edit, resp.Error) { return catalog.Edit{Clear: true}, "" })
}

// RestorePolicy is what Restore does with the libraries that exist.
type RestorePolicy uint8

// The policies.
const (
	RestoreAppend  RestorePolicy = iota // a library of the same name is an error
	RestoreReplace                      // it is replaced
	RestoreFlush                        // all are removed first
)

// Restore adds the libraries of a payload of FUNCTION DUMP: all of them or none.
func (l *Libraries) Restore(payload []byte, policy RestorePolicy) error {
	sources, bad := readPayload(payload)
	if bad != "" {
		return bad
	}
	added := make(libraries, len(sources))
	for i, source := range sources {
		if added[i], bad = l.engine.readLibrary(source, 0); bad != "" {
			return bad
		}
	}
	return l.change(func(now libraries) (catalog.Edit, resp.Error) {
		if policy == RestoreFlush {
			now = nil
		}
		return catalog.Edit{Clear: policy == RestoreFlush, Put: added.sources()}, l.rivals(now, added).admit(added, policy == RestoreReplace)
	})
}

// errOnlyRead ends a change that is made only to read the latest records.
var errOnlyRead = errors.New("script: nothing is to change")

// Sources fetches the latest libraries of the cluster, and returns their sources. With a *catalog.QuorumError it returns those of this node.
func (l *Libraries) Sources() (sources []string, err error) {
	err = l.catalog.Change(catalog.Libraries, func(*catalog.Snapshot) (catalog.Edit, error) { return catalog.Edit{}, errOnlyRead })
	for _, source := range l.catalog.Snapshot().All(catalog.Libraries) {
		sources = append(sources, source)
	}
	if errors.Is(err, errOnlyRead) {
		err = nil
	}
	return sources, err
}

// Dump returns the payload of FUNCTION DUMP.
func (l *Libraries) Dump() []byte { return appendPayload(nil, l.catalog.Snapshot()) }

func (l *Libraries) change(plan func(now libraries) (catalog.Edit, resp.Error)) error {
	return l.catalog.Change(catalog.Libraries, func(*catalog.Snapshot) (catalog.Edit, error) {
		// These libraries may be newer than the snapshot, but never older.
		edit, bad := plan(l.All())
		if bad != "" {
			return edit, bad
		}
		return edit, nil
	})
}

// find returns a function and its library, nil for none. As in Redis the case of its name does not matter.
func (l *Libraries) find(function string) (*Library, *Function) {
	c := l.current().functions[strings.ToLower(function)]
	return c.library, c.function
}

// findAnywhere is find, but asks the other nodes before it returns nil.
func (l *Libraries) findAnywhere(function string) (*Library, *Function) {
	if lib, f := l.find(function); f != nil {
		return lib, f
	}
	l.Refresh()
	l.compile()
	return l.find(function)
}

func (l *Libraries) current() *compiled {
	if c := l.compiled.Load(); c != nil && c.of == l.catalog.Snapshot() {
		return c
	}
	return l.compile()
}

// compile loads the libraries that have changed, and those that are due for another attempt.
func (l *Libraries) compile() *compiled {
	l.compiling.Lock()
	defer l.compiling.Unlock()
	old := l.compiled.Load()
	if old == nil {
		old = new(compiled)
	}
	snapshot, retry := l.catalog.Snapshot(), old.retryAt != 0 && l.engine.opt.Now() >= old.retryAt
	if old.of == snapshot && !retry {
		return old
	}
	next := &compiled{of: snapshot, functions: make(map[string]callable, len(old.functions))}
	for name, source := range snapshot.All(catalog.Libraries) {
		lib := old.libraries.named(name)
		if lib == nil || lib.Source != source || retry && len(lib.Functions) == 0 {
			lib = l.loadStored(name, source)
		}
		if len(lib.Functions) == 0 {
			next.retryAt = l.engine.opt.Now() + int64(retryAfter)
		}
		next.add(lib)
	}
	l.compiled.Store(next)
	return next
}

// loadStored returns a library without functions if the source fails to load, so that it can still be listed, replaced and deleted.
func (l *Libraries) loadStored(name, source string) *Library {
	lib, bad := l.engine.readLibrary(source, 0)
	if bad == "" {
		return lib
	}
	if log := l.engine.opt.Log; log != nil {
		const warning = 3
		log(warning, "function library "+name+" cannot be loaded: "+string(bad))
	}
	return &Library{Name: name, Source: source}
}

// add appends a library. Two libraries that were loaded at the same time may have a function of one name: the first library wins.
func (c *compiled) add(lib *Library) {
	c.libraries = append(c.libraries, lib)
	for i := range lib.Functions {
		if name := strings.ToLower(lib.Functions[i].Name); c.functions[name].function == nil {
			c.functions[name] = callable{lib, &lib.Functions[i]}
		}
	}
}

type libraries []*Library

// named returns the library of a name, nil for none. REQUIRES: the libraries are sorted by name.
func (ls libraries) named(name string) *Library {
	if i, found := slices.BinarySearchFunc(ls, name, func(l *Library, name string) int { return strings.Compare(l.Name, name) }); found {
		return ls[i]
	}
	return nil
}

func (ls libraries) sources() map[string]string {
	sources := make(map[string]string, len(ls))
	for _, lib := range ls {
		sources[lib.Name] = lib.Source
	}
	return sources
}

// admit returns why more libraries cannot be added: a library or a function of the same name exists.
func (ls libraries) admit(added libraries, replace bool) resp.Error {
	final := make(map[string]*Library, len(ls)+len(added))
	for _, lib := range ls {
		final[lib.Name] = lib
	}
	for _, lib := range added {
		if final[lib.Name] != nil && !replace {
			return resp.Error("ERR Library " + lib.Name + " already exists")
		}
		final[lib.Name] = lib
	}
	owners := make(map[string]*Library)
	for i, lib := range slices.Concat(ls, added) {
		if final[lib.Name] != lib {
			continue
		}
		for _, f := range lib.Functions {
			name := strings.ToLower(f.Name)
			if owner := owners[name]; owner != nil && owner != lib && i >= len(ls) {
				return resp.Error("ERR Function " + f.Name + " already exists")
			}
			owners[name] = lib
		}
	}
	return ""
}

// Library is a library of functions, as FUNCTION LOAD makes it. It never changes.
type Library struct {
	Name, Source string
	Functions    []Function // in the order in which they were registered

	code *lua.Chunk
}

// Function is what is known of one function.
type Function struct {
	Name        string
	Description string
	Described   bool
	Flags       []string

	index int // in Library.Functions
}

func (f *Function) mode() mode { return declaredMode(f.Flags) }

// Errors of FUNCTION LOAD, as Redis 7.0 words them.
const (
	registerFailed            = "ERR Error registering functions: "
	errNoFunctions resp.Error = "ERR No functions registered"
)

// readLibrary compiles a library, and runs its code to learn which functions it has. With a timeout of 0 the code gets the time of a script.
func (e *Engine) readLibrary(source string, timeout time.Duration) (lib *Library, bad resp.Error) {
	defer func() {
		if cause := recover(); cause != nil { // a stored library is loaded outside any client's command, and must not end the node
			lib, bad = nil, resp.Error(fmt.Sprint(registerFailed, cause))
		}
	}()
	if len(source) > maxSource {
		return nil, errSource
	}
	name, text, bad := libraryHeader(source)
	if bad != "" {
		return nil, bad
	}
	code, err := e.compiler.compile(text, "@user_function")
	if err != nil {
		return nil, resp.Error("ERR Error compiling function: " + err.Error())
	}
	vm := e.start(nil, timeout)
	defer e.finish(vm)
	lib = &Library{Name: name, Source: source, code: code}
	switch raised, stopped := vm.guard(func() { lib.Functions = vm.loader.list(code) }); {
	case stopped != "":
		return nil, stopped
	case raised != nil:
		return nil, resp.Error(registerFailed + errorText(raised))
	case len(lib.Functions) == 0:
		return nil, errNoFunctions
	}
	return lib, ""
}

// Versions without a catalog store and send all libraries as one set, and take over any set with a later stamp:
//
//	set = stamp u64, as catalog.Stamp | payload of FUNCTION DUMP

// SetStamp returns the stamp of a set; 0 if it is too short.
func SetStamp(set []byte) catalog.Stamp {
	if len(set) < 8 {
		return 0
	}
	return catalog.Stamp(binary.BigEndian.Uint64(set))
}

// ImportSet replaces all libraries with a set from a version without a catalog, unless they have changed since the set's stamp.
func (l *Libraries) ImportSet(set []byte) error {
	sources, bad := readPayload(set[min(8, len(set)):])
	if bad != "" {
		return fmt.Errorf("read a set of libraries: %w", bad)
	}
	named := make(map[string]string, len(sources))
	for _, source := range sources {
		name, _, bad := libraryHeader(source)
		if bad != "" {
			return fmt.Errorf("read a set of libraries: %w", bad)
		}
		named[name] = source
	}
	return l.catalog.Import(catalog.Libraries, SetStamp(set), named)
}
