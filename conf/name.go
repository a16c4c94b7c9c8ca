package conf

import (
	"cmp"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// DefaultPort is the default port of listen.
const DefaultPort = 6379

// nodeName reads the name of a node. A name must not look like a flag, or be the word for all waiting nodes.
func nodeName(field func(*Config) *string) codec {
	return textCodec(KindText, "up to 63 letters, digits, dots, dashes and underscores, without a dash in front, and not the word all", field,
		func(text string) (string, bool) {
			return text, text == "" || isLabel(text) && text[0] != '-' && text != "all"
		})
}

func nodeReference(field func(*Config) *string) codec {
	return textCodec(KindText, "the name, the id or an address of one node", field, func(text string) (string, bool) {
		_, _, err := net.SplitHostPort(text)
		return text, text == "" || isLabel(text) || err == nil && !strings.ContainsAny(text, " ,")
	})
}

// NodeName returns the setting name, or its default for a node whose cluster port is bound to the address.
func (c Config) NodeName(bound netip.AddrPort) string {
	if c.Name != "" {
		return c.Name
	}
	// A plainer name is better than a node that does not start.
	host, _ := os.Hostname()
	networks, _ := localNetworks()
	return defaultName(host, bound, networks)
}

// defaultName returns the host's name without its domain. Nodes on one host differ in port or IP address, so the name also has a port
// that is not the default, and an address that is not the host's first in its network.
func defaultName(host string, bound netip.AddrPort, networks []netip.Prefix) string {
	suffix, ip := "", bound.Addr().Unmap().WithZone("")
	if i := slices.IndexFunc(networks, func(p netip.Prefix) bool { return p.Contains(ip) }); i >= 0 && networks[i].Addr() != ip {
		suffix = "-" + ip.String()
	}
	if bound.Port() != DefaultPort {
		suffix += "-" + strconv.Itoa(int(bound.Port()))
	}
	host, _, _ = strings.Cut(host, ".")
	host = cmp.Or(strings.TrimLeft(strings.Map(labelRune, host), "-"), "node")
	return host[:min(len(host), maxPlaceBytes-len(suffix))] + strings.Map(labelRune, suffix)
}
