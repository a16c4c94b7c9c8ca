// Package dev implements rondo dev: it runs a cluster on one machine, with one process for each node.
package dev
