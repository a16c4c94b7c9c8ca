// Package testcert writes certificate files for tests of TLS.
package testcert
