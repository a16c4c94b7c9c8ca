package repository

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
)

func TestPublicText(t *testing.T) {
	for want, err := range map[string]error{
		"no space left on device":         fmt.Errorf("write /mnt/backups/files/ab: %w", syscall.ENOSPC),
		"another prune is running":        fmt.Errorf("s3://bucket/rondo: %w", ErrBusy),
		"<backup.to> has no repository":   errors.New("/mnt/backups has no repository\nsee /var/lib/rondo"),
		"the reason is in the node's log": errors.New("write s3://bucket/rondo/files/ab: Access Denied"),
		"the node is stopping":            errors.New("the node is stopping"),
	} {
		if got := PublicText(err, "/mnt/backups/"); got != want {
			t.Errorf("%q: %q; want %q", err, got, want)
		}
	}
}
