// Package spread has a feature, queues, that too many files know of. A comment does not count.
package spread
