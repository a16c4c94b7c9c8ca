package fetch

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/test/testsource"
)

func TestTypesShowMemberTTLs(t *testing.T) {
	// The sets of an older server are not dumped.
	for version, want := range map[string]string{"8.12.0": rdb.ExpiringSetName, "9.0.0": rdb.ExpiringSetName, "8.10.3": "set"} {
		server, err := endpoint.Open(t.Context(), endpoint.Endpoint{Addr: testsource.WithSets(t, version)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(server.Close)
		s, err := Open(t.Context(), server)
		if err != nil {
			t.Fatal(err)
		}
		got, err := s.Types(t.Context(), 0, []string{"absent", "plain", "expiring"})
		if err != nil || !slices.Equal(got, []string{"none", "set", want}) {
			t.Errorf("%s: %q, %v", version, got, err)
		}
	}
}
