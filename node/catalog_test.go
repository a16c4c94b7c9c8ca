package node

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/rondokv/rondo/conf"
)

// With only its file, the node could admit users that were deleted.
func TestStandaloneNodeRefusesDamagedCatalog(t *testing.T) {
	cfg := conf.Default()
	cfg.Dir, cfg.Listen, cfg.PartitionSlots = t.TempDir(), "127.0.0.1:0", 1024
	cfg, err := cfg.Resolve(conf.Machine{})
	if err != nil {
		t.Fatal(err)
	}
	run := func(acceptLoss bool, meanwhile func(*Node) error) error {
		cfg.AcceptDataLoss = acceptLoss
		n, err := Start(t.Context(), cfg, Options{Log: slog.New(slog.DiscardHandler), LogLevel: new(slog.LevelVar), Out: io.Discard, Source: conf.Loaded{}.Source})
		if err != nil {
			return err
		}
		return errors.Join(meanwhile(n), n.Stop(t.Context()))
	}
	idle := func(*Node) error { return nil }
	if err := run(false, func(n *Node) error { return n.saveNow(catalogState, []byte{1, 99}) }); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := run(false, idle); err == nil || !strings.Contains(err.Error(), "--accept-data-loss") {
			t.Fatalf("with a damaged catalog: %v", err)
		}
	}
	if err := errors.Join(run(true, idle), run(false, idle)); err != nil {
		t.Errorf("after the loss was accepted: %v", err)
	}
}
