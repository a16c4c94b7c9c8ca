package certs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/rondokv/rondo/conf"
)

// Replace writes the directory of a node that takes the place of the lost member old. The node gets the present shared settings, and
// the rack, datacenter, weight and data directory in old's file.
// If the node has a directory already, as old or from an earlier call, only rondo.yml is written again. It keeps those values, and its addresses.
func Replace(o Options, n, old Node) error {
	a, err := open(o)
	if err != nil {
		return err
	}
	shared, err := readShared(o)
	if err != nil {
		return err
	}
	model := filepath.Join(o.NodeDir(old), nodeFile)
	if _, err := os.Stat(model); err != nil {
		return fmt.Errorf("--replace: %w. Name the lost node by the host that it has in %s", err, filepath.Dir(o.NodeDir(old)))
	}
	own := filepath.Join(o.NodeDir(n), nodeFile)
	if earlier, _ := conf.Load(nil, own, nil); earlier.Replace == old.Addr() { // empty without the file
		model = own
	}
	was, err := conf.Load(nil, model, nil)
	if err == nil {
		err = checkNothingIsLost(was, shared.settings)
	}
	if err != nil {
		return fmt.Errorf("--replace: %w", err)
	}
	n = n.inheriting(was, shared.settings)
	n.own += fmt.Sprintf("# The lost member whose place this node takes at its first start.\nreplace: %q\n\n", old.Addr())
	if model == own {
		n.bind, n.advertise, n.peerAdvertise = was.Listen, was.Advertise, was.PeerAdvertise
		err = replace(file{own, nodeText(n, shared.forJoining()), secret})
	} else {
		err = a.writeNodes(o, nil, []Node{n}, shared.forJoining())
	}
	if err != nil {
		return err
	}
	// Later nodes must find a member even when all the first nodes are gone.
	address := regexp.MustCompile(`(?m)^((?:founders|join):(?:.*[\s",\[])?)` + regexp.QuoteMeta(old.gossip) + `\b`)
	return replace(file{shared.settings.File, address.ReplaceAll([]byte(shared.text), []byte("${1}"+n.gossip)), secret})
}

// checkNothingIsLost fails if the operator has added a setting to a lost node's file that its successor would lack.
func checkNothingIsLost(old, shared conf.Loaded) error {
	written := []string{"dir", "listen", "advertise", "peer-advertise", "rack", "dc", "weight", "replace", "founders", "join"}
	for _, s := range conf.Settings() {
		if conf.IsGiven(old.Source(s.Name)) && !conf.IsGiven(shared.Source(s.Name)) && !slices.Contains(written, s.Name) {
			return fmt.Errorf("%s: the new node would lack %s. Move that setting to %s. If it is for one node only, remove it, "+
				"and add it to the new file afterwards", old.Source(s.Name), s.Name, shared.File)
		}
	}
	for _, name := range placeSettings() {
		if s, _ := conf.Lookup(name); conf.IsGiven(old.Source(name)) && conf.IsGiven(shared.Source(name)) && s.Get(old.Config) != s.Get(shared.Config) {
			return fmt.Errorf("%s: the new node would get another %s from %s. Correct the outdated line. If the nodes differ, remove the shared line",
				old.Source(name), name, shared.Source(name))
		}
	}
	return nil
}

// placeSettings returns the settings beside the rack that decide which data a node gets.
func placeSettings() []string { return []string{"dc", "weight"} }

// inheriting returns n with the settings that are a lost node's own, and that its successor needs.
func (n Node) inheriting(old, shared conf.Loaded) Node {
	if n.Rack == "" {
		n.Rack = old.Rack
	}
	if usual, err := filepath.Abs(filepath.Join(filepath.Dir(old.File), "data")); err == nil && old.Dir != usual && conf.IsGiven(old.Source("dir")) {
		n.dir = old.Dir
	}
	for _, name := range placeSettings() {
		if s, _ := conf.Lookup(name); conf.IsGiven(old.Source(name)) && !conf.IsGiven(shared.Source(name)) {
			n.own += fmt.Sprintf("%s: %q\n\n", name, s.Get(old.Config))
		}
	}
	return n
}
