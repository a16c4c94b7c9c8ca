package server

import (
	"bytes"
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

const errCategoryTooNew resp.Error = "ERR a rule cannot forbid this category until all nodes of the cluster are upgraded"

// forbidsModule reports whether a modifier of ACL SETUSER forbids the category of a module. A member of an older release does not know
// the category, and would forbid the user every command.
func forbidsModule(modifier []byte) bool {
	for rule := range bytes.FieldsSeq(bytes.Trim(modifier, "()")) {
		category := resp.CategoryNamed(resp.Lower(rule[1:]))
		if rule[0] == '-' && slices.ContainsFunc(command.Modules(), func(m command.Module) bool { return m.Category == category }) {
			return true
		}
	}
	return false
}
