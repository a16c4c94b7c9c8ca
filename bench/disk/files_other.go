//go:build !linux

package disk

import (
	"errors"
	"fmt"
	"os"
)

var errNeedsLinux = fmt.Errorf("bench: the disk benchmark needs Linux: %w", errors.ErrUnsupported)

func dropPages(*os.File) error { return errNeedsLinux }

func freeSpace(string) (int64, error) { return 0, errNeedsLinux }
