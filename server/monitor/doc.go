// Package monitor sends the commands of all clients to the clients that have sent MONITOR.
//
// A command never waits for a monitor, and all monitors get the same lines in the same order. A monitor that falls
// behind is disconnected, because its user would take a log with gaps for a complete one. Redact hides passwords, here
// and in the slow log.
package monitor
