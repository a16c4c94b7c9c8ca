//go:build !linux

package raw

import (
	"context"
	"errors"
	"fmt"
)

var errNeedsLinux = fmt.Errorf("bench: the raw client needs Linux: %w", errors.ErrUnsupported)

// Client exists on Linux only.
type Client struct{}

// Dial needs Linux.
func Dial([]string, int) (*Client, error) { return nil, errNeedsLinux }

// Close does nothing.
func (c *Client) Close() {}

// Run needs Linux.
func (c *Client) Run(context.Context, Load) (Result, error) { return Result{}, errNeedsLinux }
