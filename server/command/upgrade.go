package command

import (
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

// ErrOlderMembers refuses the types that Redis keeps in modules. A member of an older release would take their keys for missing.
const ErrOlderMembers resp.Error = "ERR this data type is not available until all nodes of the cluster are upgraded"

// refuseBesideOlder makes the commands of modules, and the RESTORE of their values, answer ErrOlderMembers while older reports true.
// No other command can make the first key of such a type.
func (c *Command) refuseBesideOlder(older func() bool) Parser {
	parse, ofModule := c.Parse, c.Facts.Is(resp.Module)
	if !ofModule && c.Name != "restore" && c.Name != "restore-asking" {
		return parse
	}
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		waits := ofModule
		if !waits {
			_, waits = rdb.PeekModule(args[3])
		}
		if waits && older() {
			return nil, ErrOlderMembers.Value()
		}
		return parse(args, db)
	}
}
