package node

import (
	"context"
	"testing"

	"github.com/rondokv/rondo/conf"
)

func confFor(listen string) (conf.Config, error) {
	c := conf.Default()
	c.Listen = listen
	return c.Resolve(conf.Machine{MemoryBytes: 1 << 30, DiskBytes: 1 << 30})
}

// The address that is offered is free, and so are all addresses derived from it.
func TestOfferedAddressIsFree(t *testing.T) {
	cfg, err := confFor("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	offer := freeListen(t.Context(), cfg)
	cfg, err = confFor(offer)
	if err != nil {
		t.Fatal(err)
	}
	ln, err := listen(t.Context(), cfg)
	if err != nil {
		t.Fatalf("%s was offered: %v", offer, err)
	}
	ln.Close()
}

func TestListenOff(t *testing.T) {
	cfg, err := confFor("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	cfg.Forward, cfg.Admin = "off", "off"
	ln, err := listen(context.Background(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if ln.clients == nil || ln.forward != nil || ln.admin != nil {
		t.Errorf("%+v", ln)
	}
}
