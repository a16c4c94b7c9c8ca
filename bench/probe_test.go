package bench

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/bench/load"
)

func TestProbeSetsItsEntries(t *testing.T) {
	compareOptions(t) // skips where there is no raw client
	server, p := startRedis(t), NewProbe()
	b := Burst{Addr: server.addr(), PID: server.PID(), Cell: Cell{Set, 16}, First: 10, Keys: 30}
	if s, err := p.Run(t.Context(), b); err != nil || s.Operations != 20 {
		t.Fatalf("%+v, %v", s, err)
	}
	for n := range int64(40) {
		key, value := p.Entry(n)
		if got, err := ask(server.addr(), "GET "+key); err != nil || (got == "$100\r\n"+value+"\r\n") != (n >= 10 && n < 30) {
			t.Errorf("%s: %q, %v", key, got, err)
		}
	}
	b.First = b.Keys
	if _, err := p.Run(t.Context(), b); !errors.Is(err, load.ErrOption) {
		t.Errorf("a burst without keys: %v", err)
	}
}
