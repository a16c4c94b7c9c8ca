// Package info reports the state of a node: INFO, MEMORY STATS, MEMORY DOCTOR and the server's Prometheus metrics.
//
// A Reporter reads its Sources only when it is asked, so reports cost the commands nothing. It keeps the figures that
// need a history: rates, the peak of memory, mean TTLs, and the counts at the last CONFIG RESETSTAT.
//
// INFO has the sections and fields of Redis 7.0, because clients and exporters parse them. A field for a feature that
// Rondo lacks has the value of a Redis that does not use the feature.
package info
