package info

import (
	"fmt"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/stats"
)

// usedMemory has the figures of INFO's used_memory and its variants, in bytes.
type usedMemory struct{ all, peak, startup, dataset int64 }

// usedMemory describes the data while there is a maxmemory, because Redis's tools compare the two. Otherwise it describes the process.
func (r *Reporter) usedMemory(m memoryFigures, maxMemory int64) usedMemory {
	if maxMemory > 0 {
		data := r.src.Node.DataBytes()
		return usedMemory{all: data, peak: raise(&r.dataPeak, data), dataset: data}
	}
	return usedMemory{all: m.used, peak: m.peak, startup: m.startup, dataset: min(max(r.storeBytes().cached, 0), m.used)}
}

// MemoryDoctor returns the text of MEMORY DOCTOR, with Redis's thresholds.
func (r *Reporter) MemoryDoctor() string {
	const enough = 5 << 20
	m, clients := r.readMemory(), r.src.Clients.Usage()
	var found []string
	note := func(bad bool, format string, args ...any) {
		if bad {
			found = append(found, fmt.Sprintf(format, args...))
		}
	}
	note(ratio(m.peak, m.used) > 1.5, "The peak was %s, %s are in use now: what the process keeps for reuse may look like a leak.",
		stats.HumanBytes(m.peak), stats.HumanBytes(m.used))
	note(ratio(m.used+m.heapFree, m.used) > 1.4 && m.heapFree > 10<<20,
		"Of the allocator's memory %s are in use and %s free. MEMORY PURGE gives the free back to the system.",
		stats.HumanBytes(m.used), stats.HumanBytes(m.heapFree))
	if n := int64(r.src.Clients.Count()); n > 0 {
		note(clients.MemoryBytes/n > 200<<10, "Clients hold %s each on average: CLIENT LIST shows which in tot-mem.",
			stats.HumanBytes(clients.MemoryBytes/n))
	}
	switch {
	case m.used < enough:
		return "The process uses too little memory to tell anything.\n"
	case len(found) == 0:
		return "No memory problem was found.\n"
	}
	return "- " + strings.Join(found, "\n- ") + "\n"
}

// MemoryStats returns the reply to MEMORY STATS, with those of Redis's figures that make sense for a store whose data is on disk.
func (r *Reporter) MemoryStats() resp.Value {
	m := r.readMemory()
	cached := min(max(r.storeBytes().cached, 0), m.used)
	var keys int64
	for _, db := range r.src.Keys.Databases() {
		keys += db.Keys
	}
	var f resp.Fields
	f.Int("peak.allocated", m.peak)
	f.Int("total.allocated", m.used)
	f.Int("startup.allocated", m.startup)
	f.Int("replication.backlog", 0)
	f.Int("clients.slaves", 0)
	f.Int("clients.normal", r.src.Clients.Usage().MemoryBytes)
	f.Int("cluster.links", 0)
	f.Int("aof.buffer", 0)
	f.Int("lua.caches", 0)
	f.Int("functions.caches", 0)
	f.Int("overhead.total", m.used-cached)
	f.Int("keys.count", keys)
	f.Int("dataset.bytes", cached)
	f.Add("dataset.percentage", resp.Double(100*ratio(cached, max(m.used-m.startup, cached))))
	f.Add("peak.percentage", resp.Double(100*ratio(m.used, m.peak)))
	f.Int("allocator.allocated", m.heap)
	f.Int("allocator.active", m.used)
	f.Int("allocator.resident", m.used+m.heapFree)
	f.Add("fragmentation", resp.Double(ratio(m.resident, m.used)))
	f.Int("fragmentation.bytes", m.resident-m.used)
	return resp.Map(f...)
}
