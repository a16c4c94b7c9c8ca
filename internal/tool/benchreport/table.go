package benchreport

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/rondokv/rondo/bench/disk"
)

// Table names a part of the page that another command than rondo bench report writes. The part lies between two comments:
//
//	<!-- begin cluster -->
//	<!-- end cluster -->
type Table string

// ClusterTable is written by rondo bench cluster.
const ClusterTable Table = "cluster"

// WorkloadTable returns the table of rondo bench cluster --workloads for a number of nodes.
func WorkloadTable(nodes int) Table { return Table(fmt.Sprintf("workloads %d", nodes)) }

// Exists reports whether a new page has a place for the table.
func (t Table) Exists() bool { return slices.Contains(tables(), t) }

// DiskTable returns the table of a run of rondo bench disk.
func DiskTable(run disk.Run) Table { return Table("disk " + run) }

func tables() []Table {
	all := []Table{ClusterTable, WorkloadTable(3), WorkloadTable(5)}
	for _, run := range disk.Runs() {
		all = append(all, DiskTable(run))
	}
	return all
}

// split cuts a page at the comments of the table. The comments belong to before and after.
func (t Table) split(page string) (before, text, after string, ok bool) {
	begin, end := fmt.Sprintf("<!-- begin %s -->\n", t), fmt.Sprintf("<!-- end %s -->", t)
	before, rest, _ := strings.Cut(page, begin)
	text, after, ok = strings.Cut(rest, end)
	return before + begin, text, end + after, ok
}

// read returns the page at path, without the text of the table.
func (t Table) read(path string) (before, after string, err error) {
	page, err := os.ReadFile(path)
	if err != nil {
		return "", "", fmt.Errorf("read the page of benchmarks: %w", err)
	}
	before, _, after, ok := t.split(string(page))
	if !ok {
		return "", "", fmt.Errorf("%s has no place for the table %q: rondo bench report writes a page that has one", path, t)
	}
	return before, after, nil
}

// Check returns an error unless the page at path has a place for the table.
func (t Table) Check(path string) error {
	_, _, err := t.read(path)
	return err
}

// Write replaces the table in the page at path, and leaves the rest of the page as it is. The text ends with a newline.
func (t Table) Write(path, text string) error {
	before, after, err := t.read(path)
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte(before+text+"\n"+after), 0o644) // the empty line ends a Markdown table
}
