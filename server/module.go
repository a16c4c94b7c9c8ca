package server

import (
	"slices"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

func moduleList(*session, *resp.Command, [][]byte) resp.Value { return describeModules() }

// describeModules returns the list that MODULE LIST and HELLO show.
func describeModules() resp.Value {
	var list []resp.Value
	for _, m := range command.Modules() {
		var f resp.Fields
		f.Text("name", m.Name)
		f.Int("ver", m.Version)
		f.Text("path", "")
		f.Add("args", resp.Array())
		list = append(list, resp.Map(f...))
	}
	return resp.Array(list...)
}

// inModule reports whether a command belongs to the module of that name.
func inModule(c *resp.Command, name string) bool {
	return slices.ContainsFunc(command.Modules(), func(m command.Module) bool { return m.Name == name && c.Categories&m.Category != 0 })
}
