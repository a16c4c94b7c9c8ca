package backup

import (
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/stdx/statefile"
)

// These names begin with a dot, which the name of a backup cannot.
const (
	stagingName   = ".upload"
	checksumsName = ".checksums"
)

// Staging returns where in the data directory dir a backup waits for its upload.
func Staging(dir string) string { return Where(dir, stagingName) }

// Unstage deletes the staged backup of the data directory dir, if there is one.
func Unstage(dir string) error { return os.RemoveAll(Staging(dir)) }

// ForgetChecksums makes the next staged backup read all tables.
func ForgetChecksums(dir string) error { return os.RemoveAll(Where(dir, checksumsName)) }

// checksums are those of the tables in a node's last staged backup.
type checksums struct {
	Node   object.NodeID     `json:"node"`
	Tables map[string]string `json:"tables"` // by tableVersion
}

// tableVersion identifies the contents of a table, which the store never changes. It is empty for any other file.
// The time is needed because a store that is rolled back uses file numbers again.
func tableVersion(info fs.FileInfo) string {
	if !strings.HasSuffix(info.Name(), ".sst") {
		return ""
	}
	return fmt.Sprintf("%s %d %d", info.Name(), info.Size(), info.ModTime().UnixNano())
}

// readChecksums returns no checksums if the file is missing, damaged, or of another node.
func readChecksums(dir string, node object.NodeID) *checksums {
	c := new(checksums)
	if _, err := statefile.Read(Where(dir, checksumsName), c); err != nil || c.Node != node {
		return &checksums{Node: node}
	}
	return c
}

func (c *checksums) write(dir string) error { return statefile.Write(Where(dir, checksumsName), c) }
