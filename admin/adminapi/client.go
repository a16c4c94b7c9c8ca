package adminapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/stdx"
)

// DefaultAddr is the admin address of a node with default settings.
const DefaultAddr = "127.0.0.1:18379"

// Header must be set in every POST. Web pages of other origins cannot set it, so a browser cannot be tricked into changing a cluster.
const Header = "Rondo-Admin"

// TokenFile is the file in a node's data directory whose content, sent as TokenHeader, replaces a login on the node's machine.
const (
	TokenFile   = "admin-token"
	TokenHeader = "Rondo-Token"
)

// WrongPasswordHeader is set in a refusal if the request's password is wrong, or its user is off.
const WrongPasswordHeader = "Rondo-Wrong-Password"

// ChangeTimeout is how long a node waits for the outcome of a Change.
const ChangeTimeout = 25 * time.Second

// CompactTimeout is how long a node waits for the compactions that precede a backup.
const CompactTimeout = 15 * time.Minute

// LatestTimeout is how long a restore to the latest time waits for the uploads of the last writes.
const LatestTimeout = 45 * time.Second

// turnTimeout is how long a node waits for an automatic backup to give way.
const turnTimeout = 3 * time.Minute

const (
	getTimeout    = 5 * time.Second
	maxReplyBytes = 64 << 20
)

// Client calls the admin API of one node. Its errors are written for the user of rondo admin, and name the flags.
type Client struct {
	Addr     string // any port of the node as host:port, a host, or a URL: http or https for the admin port, redis or rediss
	User     string // empty: the default user
	Password string // of that user
	Dir      string // the node's data directory, for its TokenFile; may be empty
	Trust    Trust
	Flags    string // the flags with which the user has chosen the node, each after a space; see Suggest

	// PasswordSource is the configuration file whose requirepass is Password. It is empty if the password has another source.
	PasswordSource string

	// Fallback is a second login, for requests that the node forbids with User and Password. It may be nil.
	Fallback *url.Userinfo

	found  *atomic.Pointer[url.URL] // see Remembering; may be nil
	dialer *stdx.Dialer             // see prepared; may be nil
}

// Get returns the body of a page. The path may end with a query.
func (c Client) Get(ctx context.Context, path string) ([]byte, error) {
	c = c.prepared(ctx)
	ctx, cancel := context.WithTimeout(ctx, getTimeout)
	defer cancel()
	r, err := c.send(ctx, http.MethodGet, path, nil)
	if err == nil && r.code != http.StatusOK {
		return nil, fmt.Errorf("--addr %s answers %s: is that the admin HTTP of a rondo node?", c.Addr, r.status)
	}
	return r.body, err
}

// Post sends request as JSON and returns the body of the reply.
func (c Client) Post(ctx context.Context, path string, request any) ([]byte, error) {
	text, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	timeout := ChangeTimeout + getTimeout
	if _, backup := request.(BackupRequest); backup {
		timeout += turnTimeout + CompactTimeout
	} else if restore, ok := request.(RestoreRequest); ok && restore.Step == RestoreBegin {
		timeout += LatestTimeout
	}
	c = c.prepared(ctx)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r, err := c.send(ctx, http.MethodPost, path, text)
	if err == nil && r.code == http.StatusNotFound {
		return nil, c.unknownCommand()
	}
	if err == nil && r.code != http.StatusOK {
		return nil, &replyError{fmt.Errorf("--addr %s: %s", c.Addr, c.Suggest(strings.TrimSpace(string(r.body)))), r.failureCode()}
	}
	return r.body, err
}

// SetupError is an error of a Client that a retry cannot fix: a flag, an address or a certificate is wrong.
type SetupError struct{ error }

// Unwrap returns the cause.
func (e *SetupError) Unwrap() error { return e.error }

// reply is a node's answer to a request.
type reply struct {
	code   int
	status string
	body   []byte
	cause  string // the value of CodeHeader
}

func (r reply) failureCode() string {
	switch {
	case r.cause != "":
		return r.cause
	case r.code < http.StatusInternalServerError:
		return CodeRefused
	}
	return CodeFailed
}

// replyError is a node's refusal of a POST, or its report of a failure.
type replyError struct {
	error
	code string
}

// CodeOf returns the code of Failure for an error of a Client, or for any other error.
func CodeOf(err error) string {
	var answered *replyError
	if errors.As(err, &answered) {
		return answered.code
	}
	return CodeFailed
}

// send makes one request. A request with a body carries the password.
func (c Client) send(ctx context.Context, method, path string, body []byte) (reply, error) {
	u, err := c.Locate(ctx)
	if err != nil {
		return reply{}, err
	}
	r, err := c.sendTo(ctx, u, method, path, body)
	if r.code == http.StatusForbidden && c.Fallback != nil {
		c.User = c.Fallback.Username()
		c.Password, _ = c.Fallback.Password()
		r, err = c.sendTo(ctx, u, method, path, body)
	}
	if err != nil && c.found != nil {
		c.found.Store(nil)
	}
	return r, err
}

// sendTo is send for a known admin port.
func (c Client) sendTo(ctx context.Context, u url.URL, method, path string, body []byte) (reply, error) {
	u.Path, u.RawQuery, _ = strings.Cut(path, "?")
	req, err := http.NewRequestWithContext(ctx, method, u.String(), bytes.NewReader(body))
	if err != nil {
		return reply{}, c.badAddr()
	}
	if body != nil {
		req.Header.Set(Header, "1")
		req.Header.Set("Content-Type", "application/json")
		SetCredentials(req, c.User, c.Password)
		req.Header.Set(TokenHeader, c.token())
	}
	client, err := c.httpClient(u)
	if err != nil {
		return reply{}, &SetupError{err}
	}
	res, err := client.Do(req)
	if cause := c.Trust.explain(err); cause != "" {
		return reply{}, &SetupError{fmt.Errorf("--addr %s: %s", c.Addr, cause)}
	}
	if err != nil {
		return reply{}, c.unreachable(err)
	}
	text, err := io.ReadAll(io.LimitReader(res.Body, maxReplyBytes))
	if err := errors.Join(err, res.Body.Close()); err != nil {
		return reply{}, fmt.Errorf("ask the node at --addr %s: %w", c.Addr, err)
	}
	if res.StatusCode == http.StatusUpgradeRequired {
		return reply{}, &SetupError{fmt.Errorf("--addr %s: this admin port requires TLS. Give the cluster's ca.crt with --cacert, or a node's configuration file with --config", c.Addr)}
	}
	if res.Header.Get(WrongPasswordHeader) != "" && c.PasswordSource != "" && cmp.Or(c.User, "default") == "default" {
		text = fmt.Appendf(nil, outdatedText, c.PasswordSource)
	}
	return reply{res.StatusCode, res.Status, text, res.Header.Get(CodeHeader)}, nil
}

func (c Client) unknownCommand() error {
	return fmt.Errorf("--addr %s does not know this command: ask a node that runs this release", c.Addr)
}

// outdatedText replaces a node's refusal of a file's password, because the node would advise the file.
const outdatedText = "the requirepass in %s is outdated, or the default user is off: put the present password into that file, " +
	"or give --password or RONDO_REQUIREPASS. On the node's machine, a command with sudo needs no password"

// token returns the node's present token; empty if this user cannot read it. Each start of the node makes a new token.
func (c Client) token() string {
	if c.Dir == "" {
		return ""
	}
	token, _ := os.ReadFile(filepath.Join(c.Dir, TokenFile)) // the password may still work
	return string(token)
}

// URL returns the scheme of the admin port, and the host:port that Addr names. Locate returns the admin port itself.
func (c Client) URL() (url.URL, error) {
	scheme, addr, found := strings.Cut(c.Addr, "://")
	if !found {
		addr = c.Addr
	}
	if !found || scheme == "redis" || scheme == "rediss" {
		addr, _, _ = strings.Cut(addr, "/") // the number of a database
		if _, _, err := net.SplitHostPort(addr); err != nil && addr != "" {
			addr = net.JoinHostPort(strings.Trim(addr, "[]"), strconv.Itoa(conf.DefaultPort))
		}
	}
	switch secure := c.Trust != (Trust{}); {
	case scheme == "rediss" && found, secure && (!found || scheme == "redis"):
		scheme = "https"
	case !found || scheme == "redis":
		scheme = "http"
	case scheme == "http" && secure:
		return url.URL{}, wrongAddress("--addr %s is plain HTTP, but --cacert, RONDO_CACERT or --config asks for TLS: write https://", c.Addr)
	}
	addr = strings.TrimSuffix(addr, "/")
	host, port, _ := net.SplitHostPort(addr)
	if _, err := strconv.ParseUint(port, 10, 16); err != nil || strings.ContainsAny(host, " /@") || strings.Contains(host, ":") && net.ParseIP(strings.Split(host, "%")[0]) == nil ||
		scheme != "http" && scheme != "https" {
		return url.URL{}, c.badAddr()
	}
	return url.URL{Scheme: scheme, Host: addr}, nil
}

// prepared returns a client that has looked up the node's name, so that a slow name server uses up no time limit.
func (c Client) prepared(ctx context.Context) Client {
	if u, err := c.URL(); err == nil && c.dialer == nil {
		c.dialer = new(stdx.NewDialer(ctx, u.Host))
	}
	return c
}

func (c Client) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return cmp.Or(c.dialer, new(stdx.Dialer)).DialContext(ctx, network, addr)
}

func (c Client) httpClient(u url.URL) (*http.Client, error) {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: c.dial, DisableKeepAlives: true}
	if u.Scheme == "http" {
		return &http.Client{Transport: transport}, nil
	}
	config, err := c.Trust.config(u.Hostname())
	if err != nil {
		return nil, err
	}
	transport.TLSClientConfig = config
	return &http.Client{
		Transport: transport,
		// A redirect could lead to plain HTTP.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

func (c Client) badAddr() error {
	return wrongAddress("--addr %s: expected host:port of a node's client port or admin port, a host, or a URL such as redis://host:6379", c.Addr)
}

func (c Client) unreachable(err error) error {
	if errors.As(err, new(*net.DNSError)) {
		return fmt.Errorf("ask the node at --addr %s: %w. Check the name and the name servers, or give an IP address", c.Addr, err)
	}
	if c.Addr == DefaultAddr && c.Flags == "" {
		return fmt.Errorf("ask the node at --addr %s: %w. Is it running?\nTo ask another node, give --addr or set %s. rondo dev uses 127.0.0.1:7001 by default",
			c.Addr, err, conf.AddrEnv)
	}
	return fmt.Errorf("ask the node at --addr %s: %w. Is it running, and is that its client address or its admin address?", c.Addr, err)
}

// Suggest adds the client's flags to the rondo admin commands that a text suggests, so that these commands reach the same node.
func (c Client) Suggest(text string) string {
	return regexp.MustCompile(`rondo admin ((ring|node) [a-z]+( --watch)?|tier( recall| resume)?)`).ReplaceAllStringFunc(text, func(command string) string { return command + c.Flags })
}

// SetCredentials adds a login to a request. The password of a user without a name, which is the default user, is a bearer token, as all
// releases expect it. A named user is sent with basic authentication, which allows no colon in the name.
func SetCredentials(r *http.Request, user, password string) {
	switch {
	case user != "":
		r.SetBasicAuth(strings.NewReplacer("%", "%25", ":", "%3A").Replace(user), password)
	case password != "":
		r.Header.Set("Authorization", "Bearer "+password)
	}
}

// Credentials returns what SetCredentials has added.
func Credentials(r *http.Request) (user, password string) {
	user, password, basic := r.BasicAuth()
	if !basic {
		return "", strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	}
	if unescaped, err := url.PathUnescape(user); err == nil {
		user = unescaped
	}
	return user, password
}

// Stats returns a sample of each member. It has the users only after a login.
func (c Client) Stats(ctx context.Context) (s Stats, err error) {
	err = c.read(ctx, "/admin/stats", []byte{}, &s) // an empty body, so that the request carries the password
	return s, err
}

// Activity returns the activity of all members. If the node refuses, the error is the node's explanation.
func (c Client) Activity(ctx context.Context) (a Activity, err error) {
	err = c.read(ctx, "/admin/activity", []byte{}, &a) // an empty body, so that the request carries the password
	return a, err
}

func (c Client) read(ctx context.Context, path string, body []byte, into any) error {
	return c.readWithin(ctx, getTimeout, path, body, into)
}

func (c Client) readWithin(ctx context.Context, timeout time.Duration, path string, body []byte, into any) error {
	c = c.prepared(ctx)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch r, err := c.send(ctx, http.MethodGet, path, body); {
	case err != nil:
		return err
	case r.code == http.StatusNotFound:
		return c.unknownCommand()
	case r.code != http.StatusOK:
		return fmt.Errorf("%.300s", strings.TrimSpace(string(r.body)))
	default:
		if err := json.Unmarshal(r.body, into); err != nil {
			return fmt.Errorf("--addr %s: read %s: %w", c.Addr, path, err)
		}
		return nil
	}
}
