// Package selection says which keys of a source are copied, and into which databases. It is pure.
package selection
