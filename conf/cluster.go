package conf

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

const (
	maxFounders   = 64
	maxPlaceBytes = 63
	gossipKeyLen  = 32
	maxGossipKeys = 2
	maxWeight     = 1_000_000
	maxReplicas   = 15
)

// GossipKeys are the keys of gossip-key, the one that encrypts first.
func (c Config) GossipKeys() [][]byte {
	keys, _ := gossipKeys(c.GossipKey)
	return keys
}

// FounderList is founders as a list, as it was written.
func (c Config) FounderList() []string {
	if c.Founders == "" {
		return nil
	}
	return strings.Split(c.Founders, ",")
}

// JoinList is join as a list, as it was written.
func (c Config) JoinList() []string {
	if c.Join == "" {
		return nil
	}
	return strings.Split(c.Join, ",")
}

// CheckPeers says what is missing for a node to talk to others at the addresses that are set.
func (c Config) CheckPeers() error {
	var errs []error
	if a, err := c.addresses(); err == nil && !c.Insecure && !(isLoopback(a.peer) && isLoopback(a.gossip)) {
		const need = "for links between nodes off loopback, or --insecure"
		if c.GossipKey == "" {
			errs = append(errs, &Error{Setting: "gossip-key", Expected: "a key " + need + ": whoever has it can join; 32 random bytes as 64 hex digits, such as from openssl rand -hex 32"})
		}
		if c.PeerTLS == "" {
			errs = append(errs, &Error{Setting: "peer-tls", Expected: "certificates " + need + ": without, anybody on the way can read and change what nodes tell each other; rondo cert create makes them"})
		}
	}
	return errors.Join(errs...)
}

func isLoopback(addr string) bool {
	host, _, err := splitAddress(addr)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback() || host == "localhost"
}

// founders reads host:port,host:port,... Each has a host and a port to dial.
func founders(field func(*Config) *string) codec {
	return textCodec(KindText, fmt.Sprintf("host:port of nodes, 1 to %d of them with commas between, each once", maxFounders), field, func(text string) (string, bool) {
		if strings.TrimSpace(text) == "" {
			return "", true
		}
		var list []string
		seen := map[string]bool{}
		for part := range strings.SplitSeq(text, ",") {
			part = strings.ToLower(strings.TrimSpace(part))
			host, port, err := splitAddress(part)
			if err != nil || host == "" || port == 0 || strings.ContainsAny(host, " /?") || seen[part] {
				return "", false
			}
			if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
				return "", false
			}
			part = net.JoinHostPort(host, strconv.Itoa(port))
			seen[part] = true
			list = append(list, part)
		}
		return strings.Join(list, ","), len(list) <= maxFounders
	}).separatedBy(",")
}

// The range of placement.peers, as in package ring.
const minPeers, maxPeers = 4, 64

func peerLimit() codec {
	field := func(c *Config) *int { return &c.PlacementPeers }
	number := integer(minPeers, maxPeers, field)
	return withWord(number, number.Expects+", or all", "all", 0, field)
}

// ParsePeers reads a value of placement.peers. It returns 0 for "all".
func ParsePeers(text string) (int, error) {
	var c Config
	limit := peerLimit()
	ok := limit.set(&c, text)
	if !ok {
		return 0, fmt.Errorf("%q: expected %s", text, limit.Expects)
	}
	return c.PlacementPeers, nil
}

// CopiesByDC is replicas-by-dc, nil where it is not set.
func (c Config) CopiesByDC() map[string]int {
	byDC, _ := ParseCopies(c.ReplicasByDC)
	return byDC
}

// ParseCopies reads numbers by datacenter: eu=3,us=2. An empty text is no map.
func ParseCopies(text string) (map[string]int, bool) {
	if text == "" {
		return nil, true
	}
	byDC, sum := map[string]int{}, 0
	for part := range strings.SplitSeq(text, ",") {
		dc, number, found := strings.Cut(strings.TrimSpace(part), "=")
		n, err := strconv.Atoi(number)
		if !found || err != nil || n < 1 || dc == "" || len(dc) > maxPlaceBytes || byDC[dc] != 0 {
			return nil, false
		}
		byDC[dc] = n
		sum += n
	}
	return byDC, sum <= maxReplicas
}

// copiesByDC reads such numbers. They print in the order of the names.
func copiesByDC(field func(*Config) *string) codec {
	return textCodec(KindText, fmt.Sprintf("numbers by datacenter such as eu=3,us=3, not more than %d together", maxReplicas), field, func(text string) (string, bool) {
		byDC, ok := ParseCopies(strings.TrimSpace(text))
		if !ok {
			return "", false
		}
		var parts []string
		for _, dc := range slices.Sorted(maps.Keys(byDC)) {
			parts = append(parts, fmt.Sprintf("%s=%d", dc, byDC[dc]))
		}
		return strings.Join(parts, ","), true
	}).separatedBy(",")
}

// place reads the name of a rack or a datacenter.
func place(what string, field func(*Config) *string) codec {
	return textCodec(KindText, fmt.Sprintf("the name of a %s, at most %d bytes of printable text", what, maxPlaceBytes), field, func(text string) (string, bool) {
		return text, len(text) <= maxPlaceBytes && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) || r == unicode.ReplacementChar })
	})
}

// label reads a name of letters, digits, dots, dashes and underscores.
func label(field func(*Config) *string) codec {
	return textCodec(KindText, "1 to 63 letters, digits, dots, dashes and underscores", field, func(text string) (string, bool) {
		return text, isLabel(text)
	})
}

// dnsName reads a DNS name, or nothing. It prints in lower case.
func dnsName(field func(*Config) *string) codec {
	return textCodec(KindText, "a DNS name such as node.rondo.internal, without a wildcard", field, func(text string) (string, bool) {
		text = strings.ToLower(strings.TrimSpace(text))
		return text, len(text) <= 253 && net.ParseIP(text) == nil && strings.Trim(text, "abcdefghijklmnopqrstuvwxyz0123456789.-_") == ""
	})
}

func isLabel(text string) bool {
	return text != "" && len(text) <= maxPlaceBytes && strings.Map(labelRune, text) == text
}

// labelRune replaces a character that a label must not have with a dash.
func labelRune(r rune) rune {
	if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '_' {
		return r
	}
	return '-'
}

// keyList reads the keys of gossip.
func keyList(field func(*Config) *string) codec {
	return textCodec(KindText, "32 bytes as 64 hex digits or in base64; while keys are changed two of them with a comma between, the one that encrypts first", field, func(text string) (string, bool) {
		text = strings.TrimSpace(text)
		_, ok := gossipKeys(text)
		return text, ok
	}).separatedBy(",")
}

func gossipKeys(text string) ([][]byte, bool) {
	if text == "" {
		return nil, true
	}
	var keys [][]byte
	for part := range strings.SplitSeq(text, ",") {
		part = strings.TrimSpace(part)
		key, err := hex.DecodeString(part)
		if err != nil {
			if key, err = base64.StdEncoding.DecodeString(part); err != nil {
				return nil, false
			}
		}
		if len(key) != gossipKeyLen {
			return nil, false
		}
		keys = append(keys, key)
	}
	return keys, len(keys) <= maxGossipKeys
}

const sloppySuffix = "/SLOPPY"

// LevelLinear is the only level that has no sloppy form.
const LevelLinear = "LINEAR"

func levelWords() []string {
	return []string{"ANY", "ONE", "TWO", "THREE", "QUORUM", "ALL", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM"}
}

// knownLevel is a level in upper case; false when there is none of that name.
func knownLevel(text string) (string, bool) {
	text = strings.ToUpper(strings.TrimSpace(text))
	level := strings.TrimSuffix(text, sloppySuffix)
	n, err := strconv.Atoi(level)
	if err == nil && n >= 1 && n <= maxReplicas && strconv.Itoa(n) == level {
		return text, true
	}
	return text, text == LevelLinear || slices.Contains(levelWords(), level)
}

// consistency reads a level as CONSISTENCY does. It prints in upper case.
func consistency(field func(*Config) *string) codec {
	return textCodec(KindText, fmt.Sprintf("one of %s or a number from 1 to %d, with %s behind it or not; or LINEAR", strings.Join(levelWords(), ", "), maxReplicas, sloppySuffix), field, knownLevel)
}

func clusterSettings() []Setting {
	return []Setting{
		{
			Name: "founders", Group: groupCluster,
			Doc:   "The first nodes of a [new cluster](install.md#run-a-cluster), including this node. Give all founders an identical list. Without `founders` or `join`, a new node is standalone.",
			codec: founders(func(c *Config) *string { return &c.Founders }),
		}, {
			Name: "join", Group: groupCluster,
			Doc:   "Members of the cluster that this node [joins](operations.md#add-a-node). One must answer. It overrides `founders`.",
			codec: founders(func(c *Config) *string { return &c.Join }),
		}, {
			Name: "replace", Group: groupCluster,
			Doc:   "The lost member that this new node [replaces](operations.md#replace-a-lost-node). Members ignore it. A node that names itself, and matches no member, joins.",
			codec: nodeReference(func(c *Config) *string { return &c.Replace }),
		}, {
			Name: "rebalance", Group: groupCluster,
			Doc:   "Who admits joining nodes. `auto`: the cluster, after 10 seconds. `manual`: [an operator](operations.md#change-the-ring-manually). Give all nodes the same value.",
			codec: enum(func(c *Config) *Rebalance { return &c.Rebalance }, RebalanceAuto, RebalanceManual),
		}, {
			Name: "upgrade.finish", Group: groupCluster,
			Doc:   "Who finishes an [upgrade](upgrade.md), which ends the way back. `auto`: the cluster, after its last node. `manual`, on any member: `rondo admin ring finish-upgrade`.",
			codec: enum(func(c *Config) *UpgradeFinish { return &c.UpgradeFinish }, UpgradeFinishAuto, UpgradeFinishManual),
		}, {
			Name: "upgrade.accept", Group: groupCluster,
			Doc:   "Accepts the [upgrade](upgrade.md#accept-the-upgrade) to this release, which cannot be undone. Needed only with `upgrade.finish: manual`, or an unfinished manual upgrade.",
			codec: enum(func(c *Config) *UpgradeAccept { return &c.UpgradeAccept }, UpgradeAcceptNone, UpgradeAcceptThis),
		}, {
			Name: "transfer.rate", Group: groupCluster, Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "Limit in bytes a second on each node's moves, repairs and hints together.",
			codec: size(64*1024, 64*gb, func(c *Config) *int64 { return &c.TransferRate }).orWord(Off, 0, func(c *Config) *int64 { return &c.TransferRate }),
		}, {
			Name: "cluster.name", Group: groupCluster,
			Doc:   "Permanent name of the cluster. Nodes with different names ignore each other.",
			codec: label(func(c *Config) *string { return &c.ClusterName }),
		}, {
			Name: "replicas", Group: groupCluster,
			Doc:   "How many nodes keep each key. A smaller cluster keeps one replica on each node.",
			codec: integer(1, maxReplicas, func(c *Config) *int { return &c.Replicas }),
		}, {
			Name: "replicas-by-dc", Group: groupCluster,
			Doc:   "Replicas in each datacenter, in place of `replicas`. Other datacenters hold no data.",
			codec: copiesByDC(func(c *Config) *string { return &c.ReplicasByDC }),
		}, {
			Name: "placement.peers", Group: groupCluster,
			Doc:   "With how many other nodes a node [shares data](placement.md). Used only when a cluster is founded.",
			codec: peerLimit(),
		}, {
			Name: "consistency.read", Group: groupCluster, Runtime: true, Ring: true,
			Doc:   "Default consistency level of reads.",
			codec: consistency(func(c *Config) *string { return &c.ReadLevel }),
		}, {
			Name: "consistency.write", Group: groupCluster, Runtime: true, Ring: true,
			Doc:   "Default consistency level of writes.",
			codec: consistency(func(c *Config) *string { return &c.WriteLevel }),
		}, {
			Name: "sync-transactions", Group: groupCluster, Runtime: true, Ring: true,
			Doc:   "Sync a transaction that changes several keys or elements, whatever `durability` says. With `no`, a [power cut](transactions.md#power-cuts) can leave a part of a transaction.",
			codec: boolean(func(c *Config) *bool { return &c.SyncTransactions }),
		}, {
			Name: "multi-by-slot", Group: groupCluster, Runtime: true, Ring: true,
			Doc:   "Run `MULTI` and commands over several slots [slot by slot](transactions.md#slot-by-slot), not atomically.",
			codec: boolean(func(c *Config) *bool { return &c.MultiBySlot }),
		}, {
			Name: "pipeline-order", Group: groupCluster, Runtime: true, Ring: true,
			Doc:   "Order of a [pipeline](transactions.md#pipelines)'s commands in a cluster.",
			codec: enum(func(c *Config) *PipelineOrder { return &c.PipelineOrder }, PipelineOrderStrict, PipelineOrderNormal, PipelineOrderOff),
		}, {
			Name: "transaction-max-keys", Group: groupCluster, Runtime: true, Ring: true,
			Doc:   "Keys that a [transaction over several slots](limits.md#transactions) may touch.",
			codec: integer(1, 10_000_000, func(c *Config) *int { return &c.TransactionKeys }),
		}, {
			Name: "transaction-max-bytes", Group: groupCluster, Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "Bytes that a transaction over several slots may read and write.",
			codec: size(1024, 1*gb, func(c *Config) *int64 { return &c.TransactionBytes }),
		}, {
			Name: "transaction-max-time", Group: groupCluster, Runtime: true, Ring: true,
			Doc:   "Time limit of a transaction over several slots, including retries.",
			codec: duration("a duration from 10ms to 1h, such as 30s", span{lo: 10 * time.Millisecond, hi: time.Hour}, func(c *Config) *time.Duration { return &c.TransactionTime }),
		}, {
			Name: "keyspaces", Group: groupCluster, Runtime: true, Ring: true,
			Doc:   "Rules by key prefix. Only the longest matching prefix applies.",
			codec: keyspaces(func(c *Config) *string { return &c.Keyspaces }),
		}, {
			Name: "local-settings", Group: groupCluster,
			Doc:   "Cluster-wide settings that [stay local](#keep-a-value-on-one-node).",
			codec: settingNames(func(c *Config) *string { return &c.LocalSettings }),
		}, {
			Name: "name", Group: groupCluster,
			Doc:   "Name of this node in `rondo admin` and the console. Default: the host name, plus any client port except 6379.",
			codec: nodeName(func(c *Config) *string { return &c.Name }),
		}, {
			Name: "rack", Group: groupCluster,
			Doc:   "Rack or availability zone of this node. A key's replicas get different racks if possible. Default: a rack of its own.",
			codec: place("rack", func(c *Config) *string { return &c.Rack }),
		}, {
			Name: "dc", Group: groupCluster,
			Doc:   "[Datacenter](datacenters.md) of this node.",
			codec: place("datacenter", func(c *Config) *string { return &c.DC }),
		}, {
			Name: "weight", Group: groupCluster,
			Doc:   "Share of the data relative to the other nodes.",
			codec: integer(1, maxWeight, func(c *Config) *int { return &c.Weight }),
		},
	}
}

// peerSettings are those of how nodes find and trust each other.
func peerSettings() []Setting {
	return []Setting{
		{
			Name: "peer-advertise", Group: groupCluster,
			Doc:   "Host at which other nodes reach this node. Default: its host in `founders`, or else the address that it listens at.",
			codec: advertised(func(c *Config) *string { return &c.PeerAdvertise }),
		}, {
			Name: "gossip-key", Group: groupCluster, Secret: true,
			Doc:   "Key that [encrypts gossip](security.md#between-nodes), the same on all nodes. Required off loopback.",
			codec: keyList(func(c *Config) *string { return &c.GossipKey }),
		}, {
			Name: "peer-tls", Group: groupCluster,
			Doc:   "Directory with the certificates for [TLS between nodes](security.md#between-nodes). Required off loopback.",
			codec: filePath("the path of a directory", true, func(c *Config) *string { return &c.PeerTLS }),
		}, {
			Name: "peer-tls-name", Group: groupCluster,
			Doc:   "DNS name that the [certificates of all nodes](security.md#certificates-from-another-issuer) share.",
			codec: dnsName(func(c *Config) *string { return &c.PeerTLSName }),
		}, {
			Name: "insecure", Group: groupCluster,
			Doc:   "Let nodes talk off loopback without `gossip-key` and `peer-tls`. Only for an isolated network.",
			codec: boolean(func(c *Config) *bool { return &c.Insecure }),
		},
	}
}
