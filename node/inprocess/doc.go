// Package inprocess runs a node inside another program. The public packages embedded and rondotest are made of it.
//
// Invariant: nothing that this package calls or imports changes a setting of the process.
package inprocess
