// Package peerclients runs CLIENT LIST, CLIENT KILL and CLIENT UNBLOCK on the clients of the other nodes. Package server decides which
// commands need that, and which clients they cover.
package peerclients
