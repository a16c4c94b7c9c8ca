package conf

import (
	"errors"
	"testing"
)

func TestAWayBackNeedsAnAcceptance(t *testing.T) {
	for _, c := range []struct {
		file string
		held bool
		want error
	}{
		{"upgrade.finish: auto", false, nil},
		{"upgrade.finish: auto", true, ErrUpgradeHeld},
		{"upgrade.finish: manual", false, ErrUpgradeHeld},
		{"upgrade.finish: manual\nupgrade.accept: none", false, ErrUpgradeHeld},
		{"upgrade.finish: manual\nupgrade.accept: 0.10", false, nil}, // YAML would read the number 0.1
		{"upgrade: {accept: '0.10'}", true, nil},
	} {
		l, err := Load(nil, fileWith(t, c.file), nil)
		if err != nil {
			t.Fatalf("%q: %v", c.file, err)
		}
		if err := l.CheckUpgrade(c.held); !errors.Is(err, c.want) {
			t.Errorf("%q, held %t: %v, want %v", c.file, c.held, err, c.want)
		}
	}
}
