// Package busy tracks which nodes run a large step: one that reads or writes thousands of rows, or megabytes. Such a step holds its
// partition's mutex, and for some time the store. Operations that depend on a busy node do not time out. A long script makes its node busy too.
//
// A node is busy only for as long as the work that it has counted can take. So a disk that hangs does not make it busy.
package busy
