package ring

// UnbuiltError refuses work that a cluster with logs cannot do: see docs/design/log.md#not-built-yet. Its value names the work.
type UnbuiltError string

// The work that a ring with Logs refuses.
const (
	ErrLogsSeveralSlots UnbuiltError = "atomic operations on several slots"
	ErrLogsChange       UnbuiltError = "changes of the ring"
	ErrLogsBackup       UnbuiltError = "backups and restores"
	ErrLogsExport       UnbuiltError = "snapshot exports"
	ErrLogsOutbox       UnbuiltError = "the change feed and the continuous backup"
	ErrLogsWaitAOF      UnbuiltError = "WAITAOF"
)

func (e UnbuiltError) Error() string {
	return "a cluster with logs (RONDO_LOGS) does not support " + string(e) + " yet; nothing was stored"
}
