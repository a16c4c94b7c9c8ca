package compare

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/test/servertest"
)

func TestOlderSiblingsAreCompared(t *testing.T) {
	var servers [2]*endpoint.Server
	var clients [2]*servertest.Client
	for i := range servers {
		node := servertest.NewServer(t)
		server, err := endpoint.Open(t.Context(), endpoint.Endpoint{Addr: node.ForwardAddr})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(server.Close)
		servers[i], clients[i] = server, node.DialForward()
	}
	for _, newest := range []string{"new", strings.Repeat("x", 2*pageBytes)} {
		for _, older := range [][2]string{{"a", "a"}, {"a", "b"}, {"a", ""}, {"", "a"}} {
			for i, c := range clients {
				c.Do("DEL", "cart:1")
				for _, value := range append(strings.Fields(older[i]), newest) {
					c.Want("OK", "SET", "cart:1", value, "CTX", "")
				}
			}
			report, err := Run(t.Context(), servers[0], servers[1], Options{})
			if err != nil || report.Equal() != (older[0] == older[1]) {
				t.Errorf("%q behind %d bytes: %+v, %v", older, len(newest), report, err)
			}
		}
	}
}
