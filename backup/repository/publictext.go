package repository

import (
	"errors"
	"path/filepath"
	"strings"
	"syscall"
)

// PublicText describes an error of the repository at location without paths and URLs, for a status that needs no password.
func PublicText(err error, location string) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	if errors.Is(err, ErrBusy) {
		return ErrBusy.Error()
	}
	text, _, _ := strings.Cut(err.Error(), "\n")
	if dir := filepath.Clean(location); filepath.IsAbs(dir) && strings.Contains(text, dir) {
		return strings.ReplaceAll(text, dir, "<backup.to>")
	}
	if strings.Contains(text, "/") {
		return "the reason is in the node's log"
	}
	return text
}
