package certs

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/conf"
)

const (
	caCert     = "ca.crt"
	caKey      = "ca.key"
	sharedFile = "cluster.yml"
	nodeFile   = "rondo.yml"

	// DefaultUser is the user whose password is requirepass.
	DefaultUser = "default"
	// DefaultDays is the usual lifetime of a certificate. Apple's systems refuse more than 825 days.
	DefaultDays = 730
	maxDays     = 365 * authorityYears
)

// Options are the parameters of all operations.
type Options struct {
	Dir  string // the cluster's directory
	Days int    // the lifetime of new certificates
	Now  time.Time

	Settings string // for Create: a file with further settings of all nodes; may be empty
}

func (o Options) until() time.Time { return o.Now.AddDate(0, 0, o.Days) }

func (o Options) check() error {
	if o.Days < 1 || o.Days > maxDays {
		return fmt.Errorf("--days %d: expected 1 to %d", o.Days, maxDays)
	}
	return nil
}

// CAFile returns the path of the authority's certificate.
func (o Options) CAFile() string { return filepath.Join(o.Dir, caCert) }

// NodeDir returns the directory of a node.
func (o Options) NodeDir(n Node) string { return filepath.Join(o.Dir, "nodes", n.name()) }

// PasswordFile returns the path of a user's password.
func (o Options) PasswordFile(user string) string { return filepath.Join(o.Dir, "passwords", user) }

// ClientFiles returns the path of a client's files, without .crt and .key.
func (o Options) ClientFiles(name string) string { return filepath.Join(o.Dir, "clients", name) }

var plainName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@-]{0,63}$`)

func checkName(name string) error {
	if !plainName.MatchString(name) {
		return fmt.Errorf("%q: expected a name of up to 64 letters, digits and _.@-", name)
	}
	return nil
}

// Create writes a new authority, the passwords of the default user and of users, and a directory for each founder.
func Create(o Options, founders []Node, users []string) error {
	a, files, err := newCluster(o)
	if err != nil {
		return err
	}
	added, err := addedSettings(o.Settings, founders)
	if err != nil {
		return fmt.Errorf("--settings: %w", err)
	}
	passwords := map[string]string{}
	for _, name := range append([]string{DefaultUser}, users...) {
		if err := checkName(name); err != nil {
			return fmt.Errorf("--user %w", err)
		}
		if passwords[name] != "" {
			return fmt.Errorf("--user %s: this user is created already", name)
		}
		passwords[name] = rand.Text()
		files = append(files, file{o.PasswordFile(name), []byte(passwords[name] + "\n"), secret})
	}
	shared := sharedText(founders, users, passwords) + added
	files = append(files, file{filepath.Join(o.Dir, sharedFile), []byte(shared), secret})
	return a.writeNodes(o, files, founders, shared)
}

// newCluster returns a new authority and its files.
func newCluster(o Options) (authority, []file, error) {
	if err := o.check(); err != nil {
		return authority{}, nil, err
	}
	if _, err := os.Stat(o.CAFile()); err == nil {
		return authority{}, nil, fmt.Errorf("%s holds a cluster already. Add a node with rondo cert add, or choose another directory with --out", o.Dir)
	}
	a, keyPEM, err := newAuthority(o.Now)
	if err != nil {
		return authority{}, nil, err
	}
	return a, []file{{o.CAFile(), a.pem(), public}, {filepath.Join(o.Dir, caKey), keyPEM, secret}}, nil
}

// nodeFiles returns the files of a node's directory.
func (a authority) nodeFiles(o Options, n Node, settings []byte) ([]file, error) {
	dir := o.NodeDir(n)
	pair, err := a.issue(filepath.Join(dir, "node"), nodeTemplate(n), o)
	return append(pair, file{filepath.Join(dir, caCert), a.pem(), public}, file{filepath.Join(dir, nodeFile), settings, secret}), err
}

// writeNodes writes files, and the directories of nodes.
func (a authority) writeNodes(o Options, files []file, nodes []Node, shared string) error {
	for _, n := range nodes {
		own, err := a.nodeFiles(o, n, nodeText(n, shared))
		if err != nil {
			return err
		}
		files = append(files, own...)
	}
	return writeNew(files)
}

var foundersKey = regexp.MustCompile(`(?m)^founders:`)

// Add writes directories for nodes that join the cluster.
func Add(o Options, nodes []Node) error {
	a, err := open(o)
	if err != nil {
		return err
	}
	shared, err := readShared(o)
	if err != nil {
		return err
	}
	return a.writeNodes(o, nil, nodes, shared.forJoining())
}

// sharedConfig is the content of cluster.yml.
type sharedConfig struct {
	text     string
	settings conf.Loaded
}

func readShared(o Options) (sharedConfig, error) {
	path := filepath.Join(o.Dir, sharedFile)
	text, err := os.ReadFile(path)
	if err != nil {
		return sharedConfig{}, err
	}
	// The operator may have edited the file. A node without the addresses would begin a cluster of its own.
	l, err := conf.Load(nil, path, nil)
	if err == nil && l.Join == "" && !foundersKey.Match(text) {
		err = fmt.Errorf("%s: expected a line that begins with founders: or join:, with the gossip addresses of members", path)
	}
	return sharedConfig{string(text), l}, err
}

// forJoining returns the shared settings of a node that joins.
func (s sharedConfig) forJoining() string { return foundersKey.ReplaceAllString(s.text, "join:") }

// Client writes the certificate and the key of an application.
func Client(o Options, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	a, err := open(o)
	if err != nil {
		return err
	}
	files, err := a.issue(o.ClientFiles(name), clientTemplate(name), o)
	if err != nil {
		return err
	}
	return writeNew(files)
}

func open(o Options) (authority, error) {
	if err := o.check(); err != nil {
		return authority{}, err
	}
	return loadAuthority(o.Dir)
}

// Renewal says what Renew has replaced.
type Renewal struct {
	Nodes, Clients []Found // with their earlier content
	Authority      bool    // ca.crt was extended, in the nodes' directories too
}

// Renew replaces the certificates of all nodes and clients. Their keys stay, so a node needs only one new file.
func Renew(o Options) (r Renewal, err error) {
	a, err := open(o)
	if err != nil {
		return r, err
	}
	if r.Nodes, err = a.signedIn(filepath.Join(o.Dir, "nodes")); err != nil {
		return r, err
	}
	if r.Clients, err = a.signedIn(filepath.Join(o.Dir, "clients")); err != nil {
		return r, err
	}
	var files []file
	if r.Authority = a.cert.NotAfter.Before(o.until()); r.Authority {
		if a, err = a.extended(o.Now); err != nil {
			return r, err
		}
		for _, n := range r.Nodes {
			files = append(files, file{filepath.Join(filepath.Dir(n.File), caCert), a.pem(), public})
		}
		// Last, so that the next run extends the authority again if this run fails halfway.
		files = append(files, file{o.CAFile(), a.pem(), public})
	}
	for _, old := range slices.Concat(r.Nodes, r.Clients) {
		cert, err := a.sign(old.Cert, o)
		if err != nil {
			return r, err
		}
		files = append(files, file{old.File, cert, public})
	}
	if len(files) == 0 {
		return r, fmt.Errorf("%s has no certificates of nodes or clients. Make new ones with rondo cert add", o.Dir)
	}
	for _, f := range files {
		if err := replace(f); err != nil {
			return r, err
		}
	}
	return r, nil
}

// signedIn returns the certificates of nodes and clients under dir. It refuses a certificate that the authority has not signed:
// whoever can write into a node's directory must not get a certificate of their choice.
func (a authority) signedIn(dir string) ([]Found, error) {
	found, err := find(dir, findDepth-1)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	found = slices.DeleteFunc(found, func(f Found) bool { return f.Cert.IsCA || !strings.HasSuffix(f.File, ".crt") })
	for _, f := range found {
		if f.Cert.CheckSignatureFrom(a.cert) != nil {
			return nil, fmt.Errorf("%s is from another authority, and nothing was renewed. Move it out of %s", f.File, dir)
		}
	}
	return found, err
}
