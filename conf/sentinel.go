package conf

import (
	"errors"
	"strings"
)

const (
	// SentinelOffset gives the Sentinel port from the port of listen, if sentinel is "on".
	SentinelOffset = 20000

	sentinelOn = "on"
)

func sentinelSettings() []Setting {
	return []Setting{
		{
			Name: "sentinel", Group: groupSentinel,
			Doc:   "Address of the [Sentinel port](sentinel.md), `on` or `off`. Offset with `on`: 20000.",
			codec: textCodec(KindAddress, expectAddress+", on or off", func(c *Config) *string { return &c.Sentinel }, parseSentinel),
		}, {
			Name: "sentinel-data", Group: groupSentinel,
			Doc:   "Address of the Sentinel data port. Offset from `sentinel`: 1000.",
			codec: address(true, false, func(c *Config) *string { return &c.SentinelData }),
		}, {
			Name: "sentinel-replica", Group: groupSentinel,
			Doc:   "Address of the Sentinel replica port, or `off`. Offset from `sentinel-data`: 1000, if that port is free.",
			codec: address(true, true, func(c *Config) *string { return &c.SentinelReplica }),
		}, {
			Name: "sentinel-name", Group: groupSentinel,
			Doc:   "The master's name, the same on all nodes. Default: `mymaster`.",
			codec: textCodec(KindText, "at most 63 letters, digits, dots, dashes and underscores", func(c *Config) *string { return &c.SentinelName }, optionalLabel),
		}, {
			Name: "sentinel-anonymous", Group: groupSentinel,
			Doc:   "Serve addresses on the Sentinel port without a password.",
			codec: boolean(func(c *Config) *bool { return &c.SentinelAnonymous }),
		}, {
			Name: "sentinel-advertise", Group: groupSentinel,
			Doc:   "Announced address of the Sentinel port. It follows `advertise`.",
			codec: advertised(func(c *Config) *string { return &c.SentinelAdvertise }),
		}, {
			Name: "sentinel-data-advertise", Group: groupSentinel,
			Doc:   "Announced address of the Sentinel data port. It follows `sentinel-advertise`.",
			codec: advertised(func(c *Config) *string { return &c.SentinelDataAdvertise }),
		}, {
			Name: "sentinel-replica-advertise", Group: groupSentinel,
			Doc:   "Announced address of the Sentinel replica port. It follows `sentinel-data-advertise`, but is required if that setting has a port.",
			codec: advertised(func(c *Config) *string { return &c.SentinelReplicaAdvertise }),
		},
	}
}

func optionalLabel(text string) (string, bool) { return text, text == "" || isLabel(text) }

func parseSentinel(text string) (string, bool) {
	switch strings.ToLower(text) {
	case sentinelOn, "yes", "true":
		return sentinelOn, true
	case Off, "no", "false":
		return Off, true
	}
	_, _, err := splitAddress(text)
	return text, err == nil || text == ""
}

// IsSentinel reports whether the node opens the Sentinel port and its data port.
func (c Config) IsSentinel() bool { return c.Sentinel != "" && c.Sentinel != Off }

// sentinelAddresses returns the addresses of the Sentinel port and its data port, given those of listen. REQUIRES: c.IsSentinel().
func (c Config) sentinelAddresses(host string, port int) (sentinel, data string, err error) {
	sentinel = c.Sentinel
	if sentinel == sentinelOn {
		if sentinel, err = derive("sentinel", "", host, port, SentinelOffset); err != nil {
			return "", "", err
		}
	}
	if host, port, err = splitAddress(sentinel); err != nil {
		return "", "", err
	}
	if data, err = derive("sentinel-data", c.SentinelData, host, port, ForwardOffset); err != nil {
		return "", "", &Error{Setting: "sentinel-data", Expected: "host:port, because the Sentinel port + 1000 is above 65535"}
	}
	return sentinel, data, nil
}

// SentinelReplicaAddress returns the address of the Sentinel replica port, or Off. The error says why a node has no default address.
// Resolve does not derive the address, because a node that cannot use the default address starts without the port.
// REQUIRES: c is resolved, and c.IsSentinel().
func (c Config) SentinelReplicaAddress() (string, error) {
	if c.SentinelReplica == Off {
		return Off, nil
	}
	if _, _, err := splitAddress(c.SentinelDataAdvertise); err == nil && c.SentinelReplicaAdvertise == "" {
		return "", errors.New("sentinel-data-advertise has a port, so sentinel-replica-advertise must be set too")
	}
	host, port, err := splitAddress(c.SentinelData)
	if err != nil {
		return "", err
	}
	addr, err := derive("sentinel-replica", c.SentinelReplica, host, port, ForwardOffset)
	if err != nil {
		return "", errors.New("the Sentinel data port + 1000 is above 65535")
	}
	return addr, nil
}
