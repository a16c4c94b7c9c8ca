// Package tiertest has a bucket in memory, with faults, for tests of the storage tier.
package tiertest
