package ycsb

import "math/rand/v2"

// Kind is what an operation does.
type Kind int

// Kinds of operations.
const (
	Read            Kind = iota // all fields of a record
	Update                      // one field of a record
	Insert                      // a new record
	Scan                        // some records from a key on, in the order of an index
	ReadModifyWrite             // Read, then Update of the same record
	kinds
)

// The shape of a record, and the longest scan.
const (
	Fields     = 10
	FieldBytes = 100
	maxScan    = 100
)

// Workload is one of the core workloads.
type Workload struct {
	Name    string // A to F
	Does    string // in words
	Example string // of an application, as YCSB gives it
	mix     [kinds]float64
	latest  bool // late records are asked for most, and there is no other choice of records
}

// Workloads returns the six core workloads.
func Workloads() []Workload {
	return []Workload{
		{Name: "A", Does: "50 % reads, 50 % updates", Example: "session store", mix: [kinds]float64{Read: 0.5, Update: 0.5}},
		{Name: "B", Does: "95 % reads, 5 % updates", Example: "photo tags", mix: [kinds]float64{Read: 0.95, Update: 0.05}},
		{Name: "C", Does: "reads only", Example: "profile cache", mix: [kinds]float64{Read: 1}},
		{Name: "D", Does: "95 % reads of recent records, 5 % inserts", Example: "status updates", mix: [kinds]float64{Read: 0.95, Insert: 0.05}, latest: true},
		{Name: "E", Does: "95 % scans of 1 to 100 records, 5 % inserts", Example: "threaded conversations", mix: [kinds]float64{Scan: 0.95, Insert: 0.05}},
		{Name: "F", Does: "50 % reads, 50 % read, modify and write", Example: "user records", mix: [kinds]float64{Read: 0.5, ReadModifyWrite: 0.5}},
	}
}

// Scans reports whether an operation of the workload reads many records.
func (w Workload) Scans() bool { return w.mix[Scan] > 0 }

// Inserts is the share of operations that add a record.
func (w Workload) Inserts() float64 { return w.mix[Insert] }

// Choices are the ways to choose records that a workload is measured with.
func (w Workload) Choices() []Choice {
	if w.latest {
		return []Choice{Latest}
	}
	return []Choice{Uniform, Zipfian}
}

// kind draws an operation.
func (w Workload) kind(rng *rand.Rand) Kind {
	u := rng.Float64()
	for k, share := range w.mix {
		if u -= share; u < 0 {
			return Kind(k)
		}
	}
	return Read // u was within a rounding error of 1, and all workloads read but E, which a read does not hurt
}
