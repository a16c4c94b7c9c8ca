// Package certs makes and maintains the files of a secure cluster, for rondo cert:
//
//	ca.crt, ca.key            the authority
//	cluster.yml               the settings that all nodes share
//	passwords/NAME
//	nodes/HOST[-PORT]/        rondo.yml, node.crt, node.key, ca.crt
//	clients/NAME.crt, .key
//
// A node's directory refers to nothing outside it, so it can be copied to the node's machine.
//
// Invariant: Renew replaces only certificates, and Replace only settings. The other operations write all their files or none.
//
// The package verifies no certificate: package peer says which certificates belong to a node.
package certs
