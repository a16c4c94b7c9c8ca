package main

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

// packageFile is the configuration file of the package's service. A command that names no node and no repository falls back to it.
const packageFile = "/etc/rondo/rondo.yml"

// givesAny reports whether the user has given one of some flags, or its variable. An empty value counts: it comes from a script that
// means another cluster, and must not reach this machine's node.
func (p process) givesAny(cmd *cobra.Command, flags ...string) bool {
	return slices.ContainsFunc(flags, func(flag string) bool {
		variable := "RONDO_" + strings.ToUpper(strings.ReplaceAll(flag, ".", "_")) + "="
		return cmd.Flags().Changed(flag) || slices.ContainsFunc(p.env, func(pair string) bool { return strings.HasPrefix(pair, variable) })
	})
}

// namesAnotherCluster reports whether a command on a repository or a tier may be meant for another cluster than that of this machine's node.
func (p process) namesAnotherCluster(cmd *cobra.Command) bool {
	return p.givesAny(cmd, "config", "addr", "from", "backup.to", "backup.endpoint", "tier.location", "tier.endpoint") ||
		objectstore.OptionsOf(conf.Config{}, p.env).Endpoint != "" // from the variables of AWS
}

// nodeSettings returns the settings of this machine's node, under the flags of cmd, which may be nil. Without such a node, their
// field File is empty.
func (p process) nodeSettings(cmd *cobra.Command) (conf.Loaded, error) {
	f, err := os.Open(p.nodeFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return conf.Loaded{}, nil
	case errors.Is(err, fs.ErrPermission):
		return conf.Loaded{}, fmt.Errorf("you may not read %s, the settings of this machine's node. Run the command with sudo", p.nodeFile)
	case err != nil:
		return conf.Loaded{}, err
	}
	_ = f.Close() // it was not written
	if cmd == nil {
		return conf.Load(nil, p.nodeFile, p.env)
	}
	return conf.Load(cmd.Flags(), p.nodeFile, p.env)
}

// locationSettings returns the settings of a command that reads a repository or a tier. named says that an argument names the location.
// The node's file counts only if nothing else names a location or a file, so that its credentials go to no other place.
func (p process) locationSettings(cmd *cobra.Command, named bool) (conf.Loaded, error) {
	if named || p.namesAnotherCluster(cmd) {
		return conf.Load(cmd.Flags(), "", p.env)
	}
	return p.nodeSettings(cmd)
}

// clientURL returns the URL of the cluster port of the node with these settings.
func clientURL(cfg conf.Config) string {
	host, port, _ := net.SplitHostPort(cfg.Listen) // conf.Load has checked it
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	if cfg.TLSCert == "" {
		return "redis://" + net.JoinHostPort(host, port)
	}
	if cfg.Advertise != "" { // the certificate has this host
		host = advertisedHost(cfg)
	}
	return "rediss://" + net.JoinHostPort(host, port)
}

// advertisedHost returns the setting advertise without its port.
func advertisedHost(cfg conf.Config) string {
	if host, _, err := net.SplitHostPort(cfg.Advertise); err == nil {
		return host
	}
	return strings.Trim(cfg.Advertise, "[]")
}

// authorityOf returns the ca.crt among the files of a node with TLS; empty if there is none.
func authorityOf(cfg conf.Config) string {
	for _, dir := range []string{filepath.Dir(cfg.TLSCert), cfg.PeerTLS} {
		file := filepath.Join(dir, "ca.crt")
		if _, err := os.Stat(file); err == nil && dir != "" && cfg.TLSCert != "" {
			return file
		}
	}
	return ""
}
