package compare

import (
	"testing"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/fetch"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/test/testsource"
)

func TestSetWithMemberTTLsDiffersFromAPlainSet(t *testing.T) {
	var p pair
	for i, version := range []string{"8.12.0", "7.0.0"} {
		server, err := endpoint.Open(t.Context(), endpoint.Endpoint{Addr: testsource.WithSets(t, version)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(server.Close)
		if p.sides[i].Server, err = fetch.Open(t.Context(), server); err != nil {
			t.Fatal(err)
		}
	}
	l := large{pair: &p, ctx: t.Context(), key: "expiring"}
	if cause, detail := l.compare(1); cause != Type || l.err != nil {
		t.Errorf("%v, %q, %v", cause, detail, l.err)
	}
}

func TestImpossibleEntriesReadEqualsUnknown(t *testing.T) {
	const added = 5
	for read, differs := range map[int64]bool{added: true, added + 1: false} {
		found := rules{strict: true}.groups([]rdb.Group{{EntriesRead: read}}, []rdb.Group{{EntriesRead: -1}}, added, true)
		if (found != "") != differs {
			t.Errorf("entries-read %d: %q", read, found)
		}
	}
}
