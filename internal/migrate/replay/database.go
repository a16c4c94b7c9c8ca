package replay

import (
	"slices"

	"github.com/rondokv/rondo/resp"
)

// maxDatabase limits the numbers that a file can name, and so the maps that hold them.
const maxDatabase = 1 << 20

func database(arg []byte) (int, bool) {
	n, ok := resp.ParseInt(arg)
	return int(n), ok && n >= 0 && n <= maxDatabase
}

// numbering maps the numbers of databases to others. A number that is missing stands for itself.
type numbering map[int]int

func (n numbering) of(db int) int {
	if other, ok := n[db]; ok {
		return other
	}
	return db
}

// swap applies the command if it is a valid SWAPDB, and reports whether it is.
func (n numbering) swap(args [][]byte) bool {
	if len(args) != 3 || !resp.EqualFold(args[0], "swapdb") {
		return false
	}
	a, okA := database(args[1])
	b, okB := database(args[2])
	if okA && okB {
		n[a], n[b] = n.of(b), n.of(a)
	}
	return okA && okB
}

func (n numbering) inverse() numbering {
	inverse := numbering{}
	for from, to := range n {
		inverse[to] = from
	}
	return inverse
}

// destination returns the database that a MOVE or a COPY names, and its index in args; 0 as the index for any other command.
func destination(args [][]byte) (db, index int) {
	switch {
	case len(args) == 3 && resp.EqualFold(args[0], "move"):
		index = 2
	case len(args) > 4 && resp.EqualFold(args[0], "copy"):
		if i := slices.IndexFunc(args[3:len(args)-1], func(arg []byte) bool { return resp.EqualFold(arg, "db") }); i >= 0 {
			index = i + 4
		}
	}
	if db, ok := database(args[index]); ok && index > 0 {
		return db, index
	}
	return 0, 0
}
