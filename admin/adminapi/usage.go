package adminapi

import (
	"context"
	"time"
)

// UsagePath is the route of KeyUsage. With the query exact=1, it reads all keys of large databases too.
const UsagePath = "/admin/usage"

// usageTimeout lets a node wait for several replicas in turn.
const usageTimeout = time.Minute

// KeyUsage is the living keys of the whole cluster, each counted once. It shows the names of keys, so it needs a login.
//
// A node measures only while it is asked. Repeat the request until Done is true.
type KeyUsage struct {
	Done     bool    `json:"done"`
	Progress float64 `json:"progress"` // from 0 to 1. The lists are empty until Done is true

	TimeMs      int64   `json:"time_ms"`      // when the measurement began, in ms since 1970
	AgeSeconds  float64 `json:"age_seconds"`  // the time since then
	TookSeconds float64 `json:"took_seconds"` // how long it has taken
	KeysRead    int64   `json:"keys_read"`
	// UnreadPartitions is how many partitions no replica could read. The figures lack their keys.
	UnreadPartitions int `json:"unread_partitions"`

	Databases []DatabaseUsage `json:"databases"` // the databases with keys
	Largest   []LargeKey      `json:"largest"`   // of the keys that were read, largest first
	Denied    []string        `json:"denied"`    // has PartLargest if the user's rights may hide some keys
}

// PartLargest is the value of KeyUsage.Denied.
const PartLargest = "largest"

// DatabaseUsage is the keys of one database. Bytes are those of MEMORY USAGE: one replica, before compression.
type DatabaseUsage struct {
	DB        int   `json:"db"`
	Keys      int64 `json:"keys"`
	Bytes     int64 `json:"bytes"`
	Estimated bool  `json:"estimated"` // the figures come from a sample
	// Prefixes are the prefixes of the setting keyspaces that have keys, largest first. A key counts for its longest prefix. The empty prefix has
	// all other keys.
	Prefixes []PrefixUsage `json:"prefixes"`
}

// PrefixUsage is the keys with one prefix in one database.
type PrefixUsage struct {
	Prefix Text  `json:"prefix"`
	Keys   int64 `json:"keys"`
	Bytes  int64 `json:"bytes"`
}

// LargeKey is one of the largest keys.
type LargeKey struct {
	DB       int    `json:"db"`
	Key      Text   `json:"key"`
	KeyBytes int    `json:"key_bytes"` // the length of the name; Key is only its beginning if it is shorter
	Type     string `json:"type"`
	Bytes    int64  `json:"bytes"`
}

// Cut reports whether Key is only the beginning of the name.
func (k LargeKey) Cut() bool { return len(k.Key) < k.KeyBytes }

// KeyUsage makes the node measure for a moment, and returns the result or the progress. If the node refuses, the error is the node's explanation.
func (c Client) KeyUsage(ctx context.Context, exact bool) (u KeyUsage, err error) {
	path := UsagePath
	if exact {
		path += "?exact=1"
	}
	err = c.readWithin(ctx, usageTimeout, path, []byte{}, &u) // an empty body, so that the request carries the password
	return u, err
}
