// Package peerclients runs CLIENT LIST, KILL, UNBLOCK, PAUSE and UNPAUSE on the clients of the other nodes. Package server decides which
// commands need that.
package peerclients
