package bench

import (
	"errors"
	"strings"
	"testing"

	"github.com/rondokv/rondo/bench/load"
)

func TestCompareOptions(t *testing.T) {
	good := DefaultCompareOptions()
	good.Servers = []Server{RedisServer("redis", "redis-server"), RondoServer("rondo", "rondo", "--durability", "no")}
	good.Only = []string{"get", "set/16"}
	if err := good.Validate(); err != nil {
		t.Fatal(err)
	}
	names := ""
	for _, c := range good.withDefaults().Cells {
		names += " " + c.String()
	}
	if names != " set/16 get/1 get/16" {
		t.Errorf("cells kept:%s", names)
	}
	for want, change := range map[string]func(*CompareOptions){
		"servers":     func(o *CompareOptions) { o.Servers = nil },
		"server name": func(o *CompareOptions) { o.Servers[1].Name = "redis" },
		"only":        func(o *CompareOptions) { o.Only = []string{"set/3"} },
		"cell":        func(o *CompareOptions) { o.Cells = []Cell{{"lpush", 1}} },
		"rounds":      func(o *CompareOptions) { o.Rounds = -1 },
		"requests":    func(o *CompareOptions) { o.Driver = RedisBenchmark },
		"driver":      func(o *CompareOptions) { o.Driver = "wrk" },
		"against":     func(o *CompareOptions) { o.Against = "redys" },
	} {
		o := good
		o.Servers = append([]Server(nil), good.Servers...)
		change(&o)
		if err := o.Validate(); !errors.Is(err, load.ErrOption) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestServerArgs(t *testing.T) {
	got := strings.Join(RondoServer("r", "rondo", "--durability", "no").args(1234, "/d"), " ")
	if want := "server --listen 127.0.0.1:1234 --dir /d --log.level warn --durability no"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
