// Package smoke tests a cluster of three real processes. It is the system test of make test, so it needs no tool and no client library.
package smoke
