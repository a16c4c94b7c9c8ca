package server

import (
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/script"
)

// Commands returns every command and subcommand that a server knows, by its full name in lower case ("client|kill"). The value is
// the reason why the command is refused, and is empty if the command is served. Any other name gets Redis's error for unknown ones.
func Commands() map[string]string {
	onKeys := command.New(command.Limits{})
	script.NewEngine(script.Options{}).Extend(onKeys)
	t, err := newDispatchTable([2]command.Table{onKeys, onKeys}, rows())
	if err != nil {
		panic(err) // no server would start either
	}
	all := make(map[string]string, len(t.named))
	for name, e := range t.named {
		all[name] = e.refused
	}
	return all
}
