// Package testdisk gives the tests above package engine a disk in memory whose size they choose.
package testdisk
