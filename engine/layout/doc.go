// Package layout says where a store keeps each row: under which key, in which stripe of the write buffer, and in which table or log.
// Package engine and its parts share these definitions. The documentation of package engine draws the directory and the state space.
//
// Keys, stubs and the rows of the state space are stored formats: older builds must still read them.
package layout
