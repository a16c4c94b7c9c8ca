package endpoint

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/rondokv/rondo/internal/stdx"
)

const (
	dialTimeout = 5 * time.Second
	// replyTimeout is long because DUMP of a large key and a pipeline of large values are slow.
	replyTimeout = 2 * time.Minute
)

// Options add to a URL what it cannot or should not hold.
type Options struct {
	Password     string // used if the URL has none
	PasswordFile string // has the password in place of Password. It is read for each connection, so a token in it can be renewed
	CA           string // PEM file of the authorities to trust; empty: those of the system
	Cert, Key    string // PEM files of a client certificate
	Insecure     bool   // accept any certificate
}

// Endpoint is the address of a server, and the way to log in there.
type Endpoint struct {
	Addr           string // host:port
	User, Password string
	Level          string      // the consistency level of a Rondo's shard; empty: the user's or the server's
	passwordFile   string      // replaces Password
	named          string      // the host in the URL
	tls            *tls.Config // nil: plain TCP
}

// IsURL reports whether an argument names a server rather than a file.
func IsURL(text string) bool { return strings.Contains(text, "://") }

// Parse reads redis://user:password@host:port, rediss:// for TLS, the same with valkey, or host:port. Its errors never quote the text,
// which may hold a password.
func Parse(text string, o Options) (Endpoint, error) {
	if text = strings.TrimSpace(text); !IsURL(text) {
		text = "redis://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Fragment != "" || strings.Contains(u.Path+u.RawQuery, "@") {
		return Endpoint{}, errors.New("expected a URL such as redis://user:password@host:6379; in a password, write / ? # % as %2F %3F %23 %25")
	}
	if db := strings.Trim(u.Path, "/"); db != "" && db != "0" {
		return Endpoint{}, errors.New("this command works on all databases: remove the path from the URL. To import or compare only some databases, use --db")
	}
	if u.RawQuery != "" {
		return Endpoint{}, errors.New("options in the URL are not supported: remove the ? and what follows it, and see --help for TLS")
	}
	e := Endpoint{Addr: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "6379")), User: u.User.Username(), named: u.Hostname()}
	password, hasColon := u.User.Password()
	if !hasColon && o.Password == "" && o.PasswordFile == "" { // redis://password@host, as redis-cli reads it
		e.User, password = "", e.User
	}
	e.Password = cmp.Or(password, o.Password)
	if password == "" {
		e.passwordFile = o.PasswordFile
	}
	if e.Password, err = e.password(); err != nil {
		return Endpoint{}, err
	}
	switch u.Scheme {
	case "redis", "valkey":
		if o.CA != "" || o.Cert != "" || o.Key != "" || o.Insecure {
			return Endpoint{}, errors.New("the TLS flags need a URL that begins with rediss://")
		}
	case "rediss", "valkeys":
		e.tls, err = o.TLSConfig()
	default:
		err = errors.New("the URL must begin with redis://, or with rediss:// for TLS")
	}
	return e, err
}

// TLSConfig returns the configuration for TLS connections.
func (o Options) TLSConfig() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: o.Insecure}
	if o.CA != "" {
		pem, err := os.ReadFile(o.CA)
		if err != nil {
			return nil, fmt.Errorf("read the certificate authority: %w", err)
		}
		if c.RootCAs = x509.NewCertPool(); !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s holds no certificate in PEM", o.CA)
		}
	}
	if o.Cert != "" || o.Key != "" {
		pair, err := tls.LoadX509KeyPair(o.Cert, cmp.Or(o.Key, o.Cert))
		if err != nil {
			return nil, fmt.Errorf("read the client certificate: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// password returns the password for a new connection.
func (e Endpoint) password() (string, error) {
	if e.passwordFile == "" {
		return e.Password, nil
	}
	text, err := os.ReadFile(e.passwordFile)
	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	return strings.TrimRight(string(text), "\r\n"), nil
}

// Login returns the command that logs in a new connection, or nil without a user and a password.
func (e Endpoint) Login() ([]string, error) {
	switch password, err := e.password(); {
	case err != nil, password == "" && e.User == "":
		return nil, err
	case e.User == "":
		return []string{"AUTH", password}, nil
	default:
		return []string{"AUTH", e.User, password}, nil
	}
}

// String returns the URL without the credentials.
func (e Endpoint) String() string {
	if e.tls != nil {
		return "rediss://" + e.Addr
	}
	return "redis://" + e.Addr
}

// At returns the endpoint of another node with the same credentials.
func (e Endpoint) At(addr string) Endpoint {
	e.Addr = addr
	return e
}

func (e Endpoint) host() string {
	host, _, _ := net.SplitHostPort(e.Addr) // Addr was made by JoinHostPort
	return host
}

// Dial opens a connection, with TLS if the URL asks for it. It does not log in.
func (e Endpoint) Dial(ctx context.Context) (net.Conn, error) {
	d := stdx.NewDialer(ctx, e.Addr)
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	plain, err := d.DialContext(ctx, "tcp", e.Addr)
	if err != nil || e.tls == nil {
		return plain, err
	}
	conn := tls.Client(plain, e.tlsConfig())
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = plain.Close() // the handshake's error says more
		return nil, err
	}
	return conn, nil
}

// tlsConfig returns the configuration of one connection. Hosted clusters list their nodes by IP addresses that their certificates lack.
// So such a node may also show a certificate for the host in the URL.
func (e Endpoint) tlsConfig() *tls.Config {
	c := e.tls.Clone()
	c.ServerName = e.host()
	if c.InsecureSkipVerify || e.host() == e.named || net.ParseIP(e.host()) == nil {
		return c
	}
	c.ServerName = e.named
	c.InsecureSkipVerify = true // the library accepts only one name, so VerifyConnection does its work for each name
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if verifyFor(e.named, s.PeerCertificates, c.RootCAs) == nil {
			return nil
		}
		return verifyFor(e.host(), s.PeerCertificates, c.RootCAs)
	}
	return c
}

// verifyFor checks a server's chain as crypto/tls does. REQUIRES: host and chain are not empty.
func verifyFor(host string, chain []*x509.Certificate, roots *x509.CertPool) error {
	o := x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: x509.NewCertPool()}
	for _, certificate := range chain[1:] {
		o.Intermediates.AddCert(certificate)
	}
	if _, err := chain[0].Verify(o); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}

// Client returns a new client for one database. The caller closes it.
//
//go:noinline
func (e Endpoint) Client(db int) *Client { return newClient(options(e, db)) }

// silenceLibrary stops go-redis from logging errors that it also returns.
var silenceLibrary = sync.OnceFunc(logging.Disable)

func options(e Endpoint, db int) *redis.Options {
	silenceLibrary()
	return &redis.Options{
		Addr: e.Addr, DB: db,
		CredentialsProviderContext: func(context.Context) (string, string, error) {
			password, err := e.password()
			return e.User, password, err
		},
		Dialer:   func(ctx context.Context, _, _ string) (net.Conn, error) { return e.Dial(ctx) },
		Protocol: 2, MaxRetries: -1, DialerRetries: 1, DialTimeout: 4 * dialTimeout,
		ReadTimeout: replyTimeout, WriteTimeout: replyTimeout, PoolTimeout: replyTimeout, PoolSize: 16,
		DisableIdentity:          true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	}
}

// patience is how long Retry waits for a server to come back.
const patience = 2 * time.Minute

// Code returns the first word of an error reply, such as NOPERM. It is empty if err is not a server's reply.
func Code(err error) string {
	var reply redis.Error
	if !errors.As(err, &reply) || errors.Is(err, redis.Nil) {
		return ""
	}
	code, _, _ := strings.Cut(reply.Error(), " ")
	return code
}

// Transient reports whether a later try may succeed. The failed command may or may not have taken effect.
func Transient(err error) bool {
	switch Code(err) {
	case "TIMEOUT", "PARTIAL", "UNAVAILABLE", "CLUSTERDOWN", "OVERLOADED", "TRYAGAIN", "LOADING", "BUSY", "MASTERDOWN", "NOMASTERLINK":
		return true
	case "":
		var network *net.OpError
		return errors.As(err, &network) || slices.ContainsFunc(brokenConnection(), func(cause error) bool { return errors.Is(err, cause) })
	}
	return false
}

// SiblingsCode is the Code with which Rondo refuses to DUMP a key that has several values.
const SiblingsCode = "SIBLINGS"

// Refused reports whether err is an error reply that the server would give again.
func Refused(err error) bool { return Code(err) != "" && !Transient(err) }

// brokenConnection returns the causes that go-redis reports without a net.OpError.
func brokenConnection() []error {
	return []error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE, redis.ErrPoolTimeout}
}

// Exec runs a pipeline, and returns its commands. Each has its reply or an error. Pipeliner.Exec leaves them without either if the
// server refuses the login or the SELECT of a new connection, so they would look like commands that have succeeded.
func Exec(ctx context.Context, pipeline redis.Pipeliner) []redis.Cmder {
	commands, err := pipeline.Exec(ctx)
	if err != nil && !slices.ContainsFunc(commands, func(c redis.Cmder) bool { return c.Err() != nil }) {
		for _, c := range commands {
			c.SetErr(err)
		}
	}
	return commands
}

// Retry calls idempotent work until it succeeds, fails with an error that is not Transient, or has failed for two minutes.
func Retry(ctx context.Context, work func() error) error {
	again := func(err error, failingFor time.Duration) bool { return Transient(err) && failingFor <= patience }
	err := stdx.Retry{First: 20 * time.Millisecond, Longest: time.Second, While: again}.Do(ctx, work)
	if !Transient(err) {
		return err
	}
	return cmp.Or(ctx.Err(), fmt.Errorf("still failing after %v: %w", patience, err))
}
