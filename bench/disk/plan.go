package disk

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/bench/load"
)

const (
	smallValue = 100
	pipelined  = 16
)

// Command is what a cell sends.
type Command string

// The commands.
const (
	Load Command = "load" // a SET of every key, in shuffled order
	Get  Command = "get"
	Set  Command = "set" // of a key that exists
	Mix  Command = "mix" // GET and SET by turns
)

// Data describes the keys that a load creates.
type Data struct {
	Keys         int64 `json:"keys"`
	ValueSize    int   `json:"value_bytes"`
	Multiple     int   `json:"multiple,omitzero"` // of the memory limit, if Keys follows from it
	Compressible bool  `json:"compressible,omitzero"`
}

// bytes is the size of all keys and values.
func (d Data) bytes() int64 { return d.Keys * int64(keySize+d.ValueSize) }

// Cell is one load on a server.
type Cell struct {
	Data
	Command      Command           `json:"command"`
	Pipeline     int               `json:"pipeline"`
	Distribution load.Distribution `json:"distribution,omitempty"` // empty for Load
	Operations   int64             `json:"operations"`
	Rate         int               `json:"rate,omitzero"` // operations a second; 0 = as fast as replies come
	Cold         bool              `json:"cold,omitzero"`
}

// name is words with slashes between them, such as 3x/1kb/zipfian/get/16.
func (c Cell) name() string {
	var words []string
	if c.Multiple > 0 {
		words = append(words, fmt.Sprintf("%dx", c.Multiple), strings.ToLower(strings.ReplaceAll(valueText(c.ValueSize), " ", "")))
	}
	if c.Command == Load {
		return strings.Join(append(words, string(Load)), "/")
	}
	return strings.Join(append(words, string(c.Distribution), string(c.Command), strconv.Itoa(c.Pipeline)), "/")
}

// matches reports whether the name of the cell has all words of a filter, in any order.
func (c Cell) matches(filter string) bool {
	words := strings.Split(c.name(), "/")
	return !slices.ContainsFunc(strings.Split(strings.ToLower(filter), "/"), func(w string) bool { return !slices.Contains(words, w) })
}

// dataSet is the cells that share a load. The load is the first cell.
type dataSet struct{ Cells []Cell }

// plan returns the data sets with the cells that o.Only selects. REQUIRES: o is scaled.
func (o Options) plan() (plan []dataSet) {
	unwanted := func(c Cell) bool { return len(o.Only) > 0 && !slices.ContainsFunc(o.Only, c.matches) }
	for _, set := range o.dataSets() {
		first, rest := set.Cells[0], slices.DeleteFunc(set.Cells[1:], unwanted)
		if len(rest) > 0 || !unwanted(first) {
			plan = append(plan, dataSet{append([]Cell{first}, rest...)})
		}
	}
	return plan
}

func (o Options) dataSets() (all []dataSet) {
	switch o.Run {
	case Matrix:
		for _, multiple := range o.Multiples {
			for _, size := range o.ValueSizes {
				all = append(all, o.fullLoad(o.data(multiple, size), o.Distributions...))
			}
		}
		return all
	case Compressible:
		for _, size := range o.ValueSizes {
			d := o.data(o.Multiples[0], size)
			d.Compressible = true
			all = append(all, o.fullLoad(d, load.Uniform))
		}
		return all
	case Latency:
		d := o.data(o.LatencyMultiple, smallValue)
		count := max(int64(float64(o.Rate)*o.LatencyTime.Seconds()), 1)
		return []dataSet{{[]Cell{loadCell(d), {Data: d, Command: Mix, Pipeline: 1, Distribution: load.Uniform, Operations: count, Rate: o.Rate}}}}
	}
	return []dataSet{o.fullLoad(Data{Keys: o.Keys, ValueSize: smallValue}, load.Uniform)}
}

// data returns keys and values that take a multiple of the memory limit.
func (o Options) data(multiple, valueSize int) Data {
	return Data{Keys: o.Memory * int64(multiple) / int64(keySize+valueSize), ValueSize: valueSize, Multiple: multiple}
}

func loadCell(d Data) Cell {
	return Cell{Data: d, Command: Load, Pipeline: pipelined, Operations: d.Keys}
}

// fullLoad returns the cells in which the server gets requests as fast as it answers.
func (o Options) fullLoad(d Data, distributions ...load.Distribution) dataSet {
	cells := []Cell{loadCell(d)}
	for _, distribution := range distributions {
		for _, pipeline := range []int{1, pipelined} {
			for _, command := range []Command{Get, Set} {
				c := Cell{Data: d, Command: command, Pipeline: pipeline, Distribution: distribution, Cold: o.Run == Cold}
				c.Operations = o.cellOperations(c)
				cells = append(cells, c)
			}
		}
	}
	return dataSet{cells}
}

// cellOperations is Sets, or Gets and twice as many with a pipeline. Larger values get fewer operations, by the square root of their
// size: the same count would write gigabytes, and the same bytes would take too short a time to measure.
func (o Options) cellOperations(c Cell) int64 {
	count := o.Gets
	if c.Command == Set {
		count = o.Sets
	} else if c.Pipeline > 1 {
		count *= 2
	}
	return max(int64(float64(count)/math.Sqrt(float64(max(c.ValueSize, smallValue))/smallValue)), 1)
}

// rounds is how often each data set is loaded and measured.
func (o Options) rounds() int {
	if o.Run == Latency {
		return 1
	}
	return o.Rounds
}

// space estimates the disk space that one server needs for a data set. Each write may be in a log that the server keeps, in a table,
// and in the output of a compaction.
func (s dataSet) space() int64 {
	const copies, overhead = 3, 40 // bytes that a server adds to a key
	var writes int64
	for _, c := range s.Cells {
		if c.Command != Get {
			writes += c.Operations
		}
	}
	return copies * writes * int64(keySize+s.Cells[0].ValueSize+overhead)
}
