// Package clustertest completes the options of a cluster.Node for tests, so that every test runs all parts that a real node has.
package clustertest
