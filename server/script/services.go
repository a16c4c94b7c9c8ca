package script

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
)

// SetServices connects the engine with a server. Before, scripts can run only commands on keys.
func (e *Engine) SetServices(s command.Services) { e.services.Store(&s) }

// scriptOptions returns the options of a script or function that is called with keys.
func (e *Engine) scriptOptions(name string, table command.Table, keys []object.KeyRef, db uint8, readOnly bool) command.ScriptOptions {
	return command.ScriptOptions{Name: name, Keys: keys, DB: db, ReadOnly: readOnly, Table: table, Layout: e.opt.Layout, Services: e.services.Load()}
}
