// Package busy tracks which nodes run a large step: one that reads or writes thousands of rows, or megabytes. Such a step holds its
// partition's mutex, and for some time the store. Operations that depend on a busy node do not time out. A long script makes its node busy too.
//
// So does a write stall, in which the store takes no writes until a flush or a compaction has ended. Clients that write faster than the
// disks then wait, and get no errors.
//
// A node is busy only for as long as the work that it has counted, or one flush, can take. So a disk that hangs does not keep it busy.
package busy
