package main

import (
	"testing"

	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/datatype/object"
)

func TestMemberOfABackupIsFoundByAUniqueName(t *testing.T) {
	b := repository.Backup{Members: []repository.Member{
		{Node: 1, Name: "db1", Client: "a:1"}, {Node: 2, Name: "twin", Client: "b:1"}, {Node: 3, Name: "twin", Client: "c:1"}, {Node: 4, Client: "d:1"},
	}}
	for node, want := range map[string]object.NodeID{"db1": 1, "c:1": 3, "twin": 0, "": 0} {
		got, err := backupPart{node: node}.member(b)
		if got != want || (err != nil) != (want == 0) {
			t.Errorf("--node %q: %d, %v; want %d", node, got, err, want)
		}
	}
}
