// Package sentinel tests the Sentinel port of real nodes, and compares its replies with those of redis-server --sentinel.
// Package whole checks which node they name under faults, and TestSentinel in package chaos runs client libraries through faults.
package sentinel
