package adminapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// Stats returns a sample of each member.
func (c Client) Stats(ctx context.Context) (s Stats, err error) {
	err = c.read(ctx, "/admin/stats", nil, &s)
	return s, err
}

// Activity returns the activity of all members. If the node refuses, the error is the node's explanation.
func (c Client) Activity(ctx context.Context) (a Activity, err error) {
	err = c.read(ctx, "/admin/activity", []byte{}, &a) // an empty body, so that the request carries the password
	return a, err
}

func (c Client) read(ctx context.Context, path string, body []byte, into any) error {
	ctx, cancel := context.WithTimeout(ctx, getTimeout)
	defer cancel()
	switch r, err := c.send(ctx, http.MethodGet, path, body); {
	case err != nil:
		return err
	case r.code == http.StatusNotFound:
		return fmt.Errorf("--addr %s has no %s: it runs an older release of Rondo. Ask a node that is upgraded", c.Addr, path)
	case r.code != http.StatusOK:
		return fmt.Errorf("%.300s", strings.TrimSpace(string(r.body)))
	default:
		if err := json.Unmarshal(r.body, into); err != nil {
			return fmt.Errorf("--addr %s: read %s: %w", c.Addr, path, err)
		}
		return nil
	}
}
