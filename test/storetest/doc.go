// Package storetest has the conformance test of objectstore.Store.
package storetest
