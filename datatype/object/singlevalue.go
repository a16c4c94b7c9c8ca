package object

import "github.com/rondokv/rondo/datatype/hll"

// SingleValue returns a string for a format that holds one value, such as an RDB file or the payload of DUMP. lacking is the number of
// older siblings that value does not stand for. Concurrent HyperLogLogs become their union, which lacks nothing.
//
// REQUIRES: the key is a string.
func (k *KeyState) SingleValue() (value []byte, lacking int) {
	if live := k.Conflicting(); live != nil {
		return uniteSiblings(live)
	}
	text, _ := k.Text()
	return text.Slice(), 0
}

// uniteSiblings is SingleValue for several values, newest first. PFADD writes siblings under any rule. So a plain value can lie beside
// HyperLogLogs in a key whose last write wins, and is no sibling that a client has to merge.
func uniteSiblings(live []Sibling) (value []byte, lacking int) {
	var union hll.Sketch
	newestIsSketch := false
	for i, sibling := range live {
		sketch, ok := hll.Parse(sibling.Bytes)
		switch {
		case ok && union.Merge(sketch) == nil:
			newestIsSketch = newestIsSketch || i == 0
		case sibling.Dot.Seq != 0:
			return live[0].Bytes, len(live) - 1
		}
	}
	if newestIsSketch {
		return union.Bytes(), 0
	}
	return live[0].Bytes, 0
}
