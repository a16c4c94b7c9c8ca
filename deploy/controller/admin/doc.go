// Package admin is the controller's client of the nodes' admin ports. It uses only routes and JSON fields that Rondo keeps stable, so it
// also works with the nodes of an earlier release during an upgrade.
package admin
