package certs

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/conf"
)

// Grow is Create for a cluster whose first node is the standalone node with the configuration file from. All nodes get that node's
// settings, so its clients need no new password and no TLS. It returns the settings in the file.
func Grow(o Options, from string, nodes []Node) (conf.Config, error) {
	old, err := conf.Load(nil, from, nil)
	if err != nil {
		return conf.Config{}, fmt.Errorf("--from: %w", err)
	}
	first, shared, err := grownSettings(old.Config, nodes)
	if err != nil {
		return conf.Config{}, fmt.Errorf("--from %s: %w", from, err)
	}
	a, files, err := newCluster(o)
	if err != nil {
		return conf.Config{}, err
	}
	own, err := a.nodeFiles(o, nodes[0], first)
	if err != nil {
		return conf.Config{}, err
	}
	files = append(append(files, own...), file{filepath.Join(o.Dir, sharedFile), shared, secret})
	return old.Config, a.writeNodes(o, files, nodes[1:], string(shared))
}

// grownSettings returns the first node's file, and the settings that the other nodes share.
func grownSettings(old conf.Config, nodes []Node) (first, shared []byte, err error) {
	own, err := firstAddresses(old, nodes[0])
	if err != nil {
		return nil, nil, err
	}
	// The first node has join too. With its data it stays itself, and without its data it cannot become a second database.
	common := map[string]string{"join": gossipList(nodes), "gossip-key": cmp.Or(old.GossipKey, newGossipKey()), "peer-tls": conf.ConfigDir}
	maps.Copy(own, common)
	obsolete := []string{"insecure", "peer-tls-name", "peer", "gossip"}
	if first, err = conf.Edited(old.File, own, obsolete); err != nil {
		return nil, nil, err
	}
	shared, err = conf.Edited(old.File, common, append(obsolete, ownSettings(old, nodes)...))
	return first, shared, err
}

func isNodeFile(path string) bool {
	return slices.Contains([]string{caCert, "node.crt", "node.key"}, filepath.Base(path))
}

// firstAddresses returns the addresses that the standalone node needs as the member n. It never opens a client port to more machines.
func firstAddresses(old conf.Config, n Node) (map[string]string, error) {
	host, port, err := net.SplitHostPort(old.Listen)
	bound := net.ParseIP(host)
	switch {
	case err != nil:
		return nil, err
	case old.Founders != "" || old.Join != "" || old.PeerTLS != "":
		return nil, errors.New("the file has founders, join or peer-tls, so other nodes can join this node already. Add them with rondo cert add")
	case slices.ContainsFunc([]string{old.TLSCert, old.TLSKey, old.TLSClientCA, old.TLSIntermediates}, isNodeFile):
		return nil, errors.New("the new files ca.crt, node.crt and node.key could overwrite a file of the tls settings. Rename that file first")
	case Node{Host: host}.isLoopback() && !n.isLoopback():
		return nil, fmt.Errorf("other machines cannot reach listen: %s. In the file, set requirepass and listen: 0.0.0.0:%s", old.Listen, port)
	case port != strconv.Itoa(n.Port), bound != nil && !bound.IsUnspecified() && net.ParseIP(n.Host) != nil && bound.String() != n.Host:
		return nil, fmt.Errorf("the node listens on %s, but the first host is %s. Name the standalone node first", old.Listen, n.Addr())
	}
	return map[string]string{"advertise": cmp.Or(old.Advertise, n.Host), "peer-advertise": n.Host}, nil
}
