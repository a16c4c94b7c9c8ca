package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/objectstore"
)

// PackageFile is the configuration file of the package's service. A command that names no node and no repository falls back to it.
const PackageFile = "/etc/rondo/rondo.yml"

// ErrUnreadable means that the user lacks the right to read the file of this machine's node.
var ErrUnreadable = errors.New("you may not read")

// GivesAny reports whether the user has given one of some flags, or its variable. An empty value counts: it comes from a script that
// means another cluster, and must not reach this machine's node.
func (p Process) GivesAny(cmd *cobra.Command, flags ...string) bool {
	return slices.ContainsFunc(flags, func(flag string) bool {
		variable := "RONDO_" + strings.ToUpper(strings.ReplaceAll(flag, ".", "_")) + "="
		return cmd.Flags().Changed(flag) || slices.ContainsFunc(p.Env, func(pair string) bool { return strings.HasPrefix(pair, variable) })
	})
}

// NamesAnotherCluster reports whether a command on a repository or a tier may be meant for another cluster than that of this machine's node.
func (p Process) NamesAnotherCluster(cmd *cobra.Command) bool {
	return p.GivesAny(cmd, "config", "addr", "from", "backup.to", "backup.endpoint", "tier.location", "tier.endpoint") ||
		objectstore.OptionsOf(conf.Config{}, p.Env).Endpoint != "" // from the variables of AWS
}

// NodeSettings returns the settings of this machine's node, under the flags of cmd, which may be nil. Without such a node, their
// field File is empty.
func (p Process) NodeSettings(cmd *cobra.Command) (conf.Loaded, error) {
	f, err := os.Open(p.NodeFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return conf.Loaded{}, nil
	case errors.Is(err, fs.ErrPermission):
		return conf.Loaded{}, fmt.Errorf("%w %s, the settings of this machine's node. Run the command with sudo", ErrUnreadable, p.NodeFile)
	case err != nil:
		return conf.Loaded{}, err
	}
	_ = f.Close() // it was not written
	if cmd == nil {
		return conf.Read(nil, p.NodeFile, p.Env)
	}
	return conf.Read(cmd.Flags(), p.NodeFile, p.Env)
}

// LocationSettings returns the settings of a command that reads a repository or a tier. named says that an argument names the location.
// The node's file counts only if nothing else names a location or a file, so that its credentials go to no other place.
func (p Process) LocationSettings(cmd *cobra.Command, named bool) (conf.Loaded, error) {
	if named || p.NamesAnotherCluster(cmd) {
		return conf.Read(cmd.Flags(), "", p.Env)
	}
	return p.NodeSettings(cmd)
}

// ClientURL returns the URL of the cluster port of the node with these settings.
func ClientURL(cfg conf.Config) string {
	host, port, _ := net.SplitHostPort(cfg.Listen) // conf.Read has checked it
	host = ReachableHost(cfg, host)
	if cfg.TLSCert == "" {
		return "redis://" + net.JoinHostPort(host, port)
	}
	if cfg.Advertise != "" { // the certificate has this host
		host = AdvertisedHost(cfg)
	}
	return "rediss://" + net.JoinHostPort(host, port)
}

// ReachableHost returns the host at which a command reaches a port that the node with these settings binds to host.
func ReachableHost(cfg conf.Config, host string) string {
	if host != "" && !net.ParseIP(host).IsUnspecified() {
		return host
	}
	// Without its data directory, the node runs on another machine.
	if _, err := os.Stat(cfg.Dir); err != nil && cfg.Advertise != "" {
		return AdvertisedHost(cfg)
	}
	return "127.0.0.1"
}

// AdvertisedHost returns the setting advertise without its port.
func AdvertisedHost(cfg conf.Config) string {
	if host, _, err := net.SplitHostPort(cfg.Advertise); err == nil {
		return host
	}
	return strings.Trim(cfg.Advertise, "[]")
}

// AuthorityOf returns the ca.crt among the files of a node with TLS; empty if there is none.
func AuthorityOf(cfg conf.Config) string {
	for _, dir := range []string{filepath.Dir(cfg.TLSCert), cfg.PeerTLS} {
		file := filepath.Join(dir, "ca.crt")
		if _, err := os.Stat(file); err == nil && dir != "" && cfg.TLSCert != "" {
			return file
		}
	}
	return ""
}
