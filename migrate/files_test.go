package migrate

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/replay"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/test/servertest"
)

// liveTarget is a server with keys and a library of its own.
type liveTarget struct {
	*servertest.Client
	t      *testing.T
	server *endpoint.Server
	state  string
}

// farExpiry lies among the temporary expiries of a replay.
const farExpiry = "63000000000000"

func libraryOf(name, result string) string {
	return "#!lua name=" + name + "\nredis.register_function('" + name + "', function() return '" + result + "' end)"
}

func newLiveTarget(t *testing.T) liveTarget {
	node := servertest.NewServer(t)
	server, err := endpoint.Open(t.Context(), endpoint.Endpoint{Addr: node.ForwardAddr})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	c := liveTarget{node.DialForward(), t, server, filepath.Join(t.TempDir(), "state")}
	c.Want("OK", "SET", "live", "7", "PXAT", farExpiry)
	c.Want(":1", "COPY", "live", "live1", "DB", "1")
	c.Want(`"shop"`, "FUNCTION", "LOAD", libraryOf("shop", "live"))
	return c
}

// merge imports a file, from the disk or through a pipe. The error must have the text want, unless that is empty.
func (c liveTarget) merge(file []byte, piped, flush bool, want string) {
	c.t.Helper()
	path := "-"
	if !piped {
		path = filepath.Join(c.t.TempDir(), "file")
		if err := os.WriteFile(path, file, 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
	o := FileOptions{Options: replay.Options{Stdin: bytes.NewReader(file), Note: func(string) {}}, Merge: true, Flush: flush, StateDir: c.state}
	_, err := Files(c.t.Context(), path, c.server, o)
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		c.t.Fatalf("piped %v: got %v, want %q", piped, err, want)
	}
	c.Want(`"7"`, "GET", "live")
	c.Want(":"+farExpiry, "PEXPIRETIME", "live")
	c.Want(`"7"`, "EVAL", "redis.call('SELECT', 1) return redis.call('GET', 'live1')", "0")
	c.Want(`"live"`, "FCALL", "shop", "0")
}

// aofOf encodes commands that are separated by semicolons. NAME=RESULT stands for a library.
func aofOf(commands string) (file []byte) {
	for line := range strings.SplitSeq(commands, ";") {
		words := strings.Fields(line)
		if name, result, isLibrary := strings.Cut(words[len(words)-1], "="); isLibrary {
			words[len(words)-1] = libraryOf(name, result)
		}
		file = append(file, servertest.Encode(words...)...)
	}
	return file
}

func rdbOf(t *testing.T, key string, expireAt int64, library string) []byte {
	var file bytes.Buffer
	w := rdb.NewFileWriter(&file, rdb.Format{})
	for _, err := range []error{
		w.Library(library), w.String(rdb.Key{Name: []byte("a")}, []byte("1")), w.String(rdb.Key{Name: []byte(key), ExpireAt: expireAt}, []byte("1")), w.Close(),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return file.Bytes()
}

func TestMergedFileChangesOnlyItsOwnKeys(t *testing.T) {
	const taken, unnamed = "already in use", "the keys that --merge keeps"
	for name, tc := range map[string]struct {
		file           []byte
		failure, count string // count is the reply of DBSIZE after a success
	}{
		"RDB":              {file: rdbOf(t, "b", 0, libraryOf("shop", "live")), count: ":3"},
		"RDB, same key":    {file: rdbOf(t, "live", 0, libraryOf("blog", "file")), failure: `key "live" in database 0`},
		"RDB, expired key": {file: rdbOf(t, "live", 1, libraryOf("blog", "file")), count: ":2"},
		"RDB, library":     {file: rdbOf(t, "b", 0, libraryOf("shop", "file")), failure: taken},
		"INCR":             {file: aofOf("SET a 1; INCR live"), failure: taken},
		"RENAME":           {file: aofOf("SET a 1; RENAME a live"), failure: taken},
		"COPY":             {file: aofOf("SET a 1; COPY a live1 DB 1 REPLACE"), failure: taken},
		"MOVE":             {file: aofOf("SET live1 1; MOVE live1 1"), failure: taken},
		"an input":         {file: aofOf("SET a 1; BITOP OR b a live"), failure: taken},
		"DEL":              {file: aofOf("MSET a 1 b 2; DEL live a; UNLINK live"), count: ":2"},
		"FLUSHALL":         {file: aofOf("MSET a 1 b 2; FLUSHALL; SET c 1"), count: ":2"},
		"FLUSHDB":          {file: aofOf("SET a 1; SELECT 1; SET b 1; FLUSHDB"), count: ":2"},
		"TTLs":             {file: aofOf("SET a 1 PXAT 1000; SET b 1"), count: ":2"},
		"EVAL":             {file: aofOf("EVAL redis.call('DEL','live') 0"), failure: unnamed},
		"SORT":             {file: aofOf("RPUSH a ive; SORT a BY nosort GET l* STORE b"), failure: unnamed},
		"FUNCTION LOAD":    {file: aofOf("FUNCTION LOAD REPLACE shop=file"), failure: taken},
		"FUNCTION DELETE":  {file: aofOf("FUNCTION LOAD shop=file; FUNCTION DELETE shop; FUNCTION FLUSH"), count: ":1"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, piped := range []bool{false, true} {
				c := newLiveTarget(t)
				c.merge(tc.file, piped, false, tc.failure)
				if tc.failure == "" {
					c.Want(tc.count, "DBSIZE")
				} else if piped {
					continue
				} else {
					c.Want(":1", "DBSIZE")
				}
				if _, err := os.Stat(c.state); err == nil {
					t.Error("the state directory is left")
				}
			}
		})
	}
}

func TestMergedFileChangesItsOwnLibrariesAndDatabases(t *testing.T) {
	c := newLiveTarget(t)
	file := aofOf("FUNCTION LOAD blog=old; FUNCTION LOAD REPLACE blog=new; SET live1 1; SELECT 2; SET live 2; SWAPDB 2 3; SELECT 3; INCR live")
	c.merge(file, true, false, "the keys that --merge keeps")
	c.merge(file, false, true, "")
	c.Want(`"new"`, "FCALL", "blog", "0")
	c.Want("OK", "SELECT", "3")
	c.Want(`"3"`, "GET", "live")
}

func TestMergedFileIsRepeatedOnlyAfterAFailure(t *testing.T) {
	c := newLiveTarget(t)
	c.Want("OK", "SET", "b", "theirs")
	file := aofOf("INCR a; SET gone 1; DEL gone; SET b 1")
	c.merge(file, true, false, "both --merge and --flush")
	c.Want("OK", "SET", "gone", "theirs")
	c.Want(":1", "DEL", "b")
	file = aofOf("INCR a; SET b 1")
	c.merge(file, false, false, "holds an incomplete merge")
	c.merge(file, false, true, "")
	c.Want(`["1" "1" "theirs"]`, "MGET", "a", "b", "gone")

	c.Want(":2", "INCR", "a")
	c.merge(file, false, true, `key "a" in database 0`)
	c.Want(`"2"`, "GET", "a")
}
