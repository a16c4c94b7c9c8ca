// Package export fetches the data of a Rondo node or cluster as an RDB file. It is a client of SYNC, which package server/export answers.
package export
