package resp

import "strings"

// ErrWriteOutlastsPause answers a CLIENT PAUSE that has waited in vain for an earlier write.
const ErrWriteOutlastsPause Error = "PARTIAL only this node has paused, and it is still running an earlier write. Send CLIENT PAUSE again, or CLIENT UNPAUSE"

// MissedNodes answers a CLIENT command that some nodes have not confirmed. done says what the other nodes have done.
func MissedNodes(done string, addrs []string) Error {
	return Error("PARTIAL no confirmation from " + strings.Join(addrs, ", ") + "; " + done)
}
