//go:build !linux

package dropin

import "errors"

// The image exists only for Linux.

func ownerOf(string) (account, error) { return account{}, errors.ErrUnsupported }

func mayHandOver() bool { return false }

func become(account) error { return errors.ErrUnsupported }
