// Package rival measures three replicas of any key-value store, so that Rondo can be compared with stores that speak other protocols.
// The servers' settings and the drivers are in the module bench/peers. Package benchreport turns results into tables and a chart.
//
// Measure takes one System through these steps:
//
//  1. It starts the servers, and writes every key once.
//  2. It sends reads, writes and increments until the servers' CPU time for one operation is steady, or until a limit.
//  3. In each round it measures the CPU time of reads, writes and increments, and then the latency at a fixed rate.
//
// MeasureFailovers runs two failure tests. One kills the leader, and the other freezes it, while clients write new keys.
// Each test then reads every acknowledged write back.
//
// Each read checks its value. All servers are killed before either function returns. Both need Linux.
package rival
