package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rondokv/rondo/cluster"
)

// scrubCollector exports what scrubs have found to /metrics.
type scrubCollector struct{ core *cluster.Node }

// Describe implements prometheus.Collector.
func (c scrubCollector) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, to) }

// Collect implements prometheus.Collector.
func (c scrubCollector) Collect(to chan<- prometheus.Metric) {
	s := c.core.Scrubber().Status()
	for _, f := range []struct {
		name, help string
		kind       prometheus.ValueType
		value      uint64
	}{
		{"running", "1 while this node compares its files with their checksums.", prometheus.GaugeValue, uint64(b2i(s.Running))},
		{"passes_total", "How often this node has compared all its files with their checksums.", prometheus.CounterValue, s.Passes},
		{"found_total", "Damaged places that were found, some perhaps more than once.", prometheus.CounterValue, s.Found},
		{"replaced_total", "Parts of partitions whose damaged rows were fetched from other nodes.", prometheus.CounterValue, s.Healed},
		{"damaged", "Damaged places whose rows no other node can send now.", prometheus.GaugeValue, s.Damaged},
		{"partitions_fetched", "Partitions with damaged rows that are being fetched from other nodes.", prometheus.GaugeValue, s.Lost},
	} {
		to <- prometheus.MustNewConstMetric(prometheus.NewDesc("rondo_scrub_"+f.name, f.help, nil, nil), f.kind, float64(f.value))
	}
}
