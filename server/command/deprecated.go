package command

import "github.com/rondokv/rondo/resp"

// ErrOlderMembers is never returned.
//
// Deprecated: Every member that gets a link has the types of Modules.
const ErrOlderMembers resp.Error = "ERR this data type is not available until all nodes of the cluster are upgraded"
