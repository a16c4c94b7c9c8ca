// Package budget sizes servers for a memory cgroup, whose limit includes the page cache. All benchmarks use these rules, so that their
// figures can be compared. Sizes are in bytes.
package budget
