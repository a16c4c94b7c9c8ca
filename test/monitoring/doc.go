// Package monitoring tests the files in deploy/monitoring against real nodes.
//
// The short tests compare the names in the dashboard and the rules with the metrics of a node, and the alerts with the manual.
// The other tests need prometheus and promtool, and take about three minutes, because the alerts wait as long as they do for users.
package monitoring
