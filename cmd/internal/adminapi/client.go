package adminapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"
)

// DefaultAddr is the admin address of a node with default settings.
const DefaultAddr = "127.0.0.1:18379"

// Header must be set in every POST. Web pages of other origins cannot set it, so a browser cannot be tricked into changing a cluster.
const Header = "Rondo-Admin"

// ChangeTimeout is how long a node waits for the outcome of a Change.
const ChangeTimeout = 25 * time.Second

const (
	getTimeout    = 5 * time.Second
	maxReplyBytes = 64 << 20
)

// Client calls the admin API of one node. Its errors are written for the user of rondo admin, and name the flag --addr.
type Client struct {
	Addr     string // host:port
	Password string // the node's requirepass; a POST from another machine needs it
}

// Get returns the body of a page. The path may end with a query.
func (c Client) Get(ctx context.Context, path string) ([]byte, error) {
	if _, _, err := net.SplitHostPort(c.Addr); err != nil {
		return nil, c.badAddr()
	}
	ctx, cancel := context.WithTimeout(ctx, getTimeout)
	defer cancel()
	u := url.URL{Scheme: "http", Host: c.Addr}
	u.Path, u.RawQuery, _ = strings.Cut(path, "?")
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	return c.do(req, func(status string, _ []byte) error {
		return fmt.Errorf("--addr %s answers %s: is that the admin HTTP of a rondo node?", c.Addr, status)
	})
}

// Post sends request as JSON and returns the body of the reply.
func (c Client) Post(ctx context.Context, path string, request any) ([]byte, error) {
	text, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, ChangeTimeout+getTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+c.Addr+path, bytes.NewReader(text))
	if err != nil {
		return nil, c.badAddr()
	}
	req.Header.Set(Header, "1")
	req.Header.Set("Content-Type", "application/json")
	if c.Password != "" {
		req.Header.Set("Authorization", "Bearer "+c.Password)
	}
	return c.do(req, func(_ string, body []byte) error {
		return fmt.Errorf("--addr %s: %s", c.Addr, AddAddr(strings.TrimSpace(string(body)), c.Addr))
	})
}

// do returns the body of the reply. refused makes the error for a status other than 200.
func (c Client) do(req *http.Request, refused func(status string, body []byte) error) ([]byte, error) {
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, fmt.Errorf("ask the node at --addr %s: %w. Is it running, and is that its admin HTTP (its port + 12000)?", c.Addr, err)
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, maxReplyBytes))
	if err := errors.Join(err, res.Body.Close()); err != nil {
		return nil, fmt.Errorf("ask the node at --addr %s: %w", c.Addr, err)
	}
	if res.StatusCode != http.StatusOK {
		return nil, refused(res.Status, body)
	}
	return body, nil
}

func (c Client) badAddr() error {
	return fmt.Errorf("--addr %s: expected host:port of a node's admin HTTP", c.Addr)
}

// AddAddr adds --addr to the rondo admin commands that a text suggests, unless addr is the default.
func AddAddr(text, addr string) string {
	if addr == DefaultAddr {
		return text
	}
	return regexp.MustCompile(`rondo admin (ring|node) [a-z]+( --watch)?`).ReplaceAllString(text, "$0 --addr "+addr)
}
