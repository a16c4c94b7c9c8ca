package resp

// ErrTierUnreachable answers a command that needs rows from a storage tier that does not answer.
const ErrTierUnreachable Error = "UNAVAILABLE the command needs data from the storage tier, which is unreachable. Try again later, or see rondo admin tier"
