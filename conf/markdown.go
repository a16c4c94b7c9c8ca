package conf

import (
	_ "embed"
	"fmt"
	"regexp"
	"strings"
)

//go:embed markdown.txt
var markdownHead string

// Markdown returns docs/configuration.md: how settings are given, and a table of them for each group.
func Markdown() string {
	var b strings.Builder
	b.WriteString(markdownHead)
	group := ""
	for _, s := range Settings() {
		if s.Group != group {
			group = s.Group
			fmt.Fprintf(&b, "\n## %s\n\n%s| Setting | Default | Live | Values | Description |\n|---|---|---|---|---|\n", group, groupNote(group))
		}
		b.WriteString(s.markdownRow())
	}
	return b.String()
}

func (s Setting) markdownRow() string {
	escape := strings.NewReplacer("|", `\|`, "<", "&lt;")
	name := "`" + s.Name + "`"
	if s.Redis != "" && s.Redis != s.Name {
		name += " (`" + s.Redis + "`)"
	}
	live := "no"
	switch {
	case s.Runtime && s.Ring:
		live = "cluster"
	case s.Runtime:
		live = "node"
	}
	cells := []string{name, orDash(s.Default()), live, s.markdownValues(), s.Doc}
	for i, cell := range cells {
		cells[i] = escape.Replace(cell)
	}
	return "| " + strings.Join(cells, " | ") + " |\n"
}

func orDash(text string) string {
	if text == "" {
		return "unset"
	}
	return "`" + text + "`"
}

// groupNote returns a paragraph that applies to several settings of a group.
func groupNote(group string) string {
	switch group {
	case groupPlaces:
		return "An address with an *offset* defaults to `listen`, plus that offset in the port.\n" +
			"An announced address that *follows* another setting defaults to the host of that setting, unless its port listens on a host of its own.\n\n"
	case groupCluster:
		return "Once a node is a member, only `rondo admin ring plan` changes `replicas`, `replicas-by-dc`, `placement.peers`, `rack`, `dc` and `weight`.\n\n"
	case groupEncodings:
		return "These settings affect only `OBJECT ENCODING` and the scans, and not how data is stored.\n\n"
	}
	return ""
}

// commonSyntax matches the parts of Expects that the page leaves out: the kind of value, and an example.
var commonSyntax = regexp.MustCompile(`a (size|duration|whole number|database) from |^a password of |^one or more |^one of |^the name of a \w+, |, such as [^ ,]+`)

// markdownValues is Expects without the syntax that markdown.txt explains.
func (s Setting) markdownValues() string {
	switch s.Name {
	case "founders", "join":
		return "node list"
	case "name", "cluster.name", "sentinel-name":
		return "name"
	case "backup.region", "tier.region":
		return "region"
	case "backup.to", "tier.location":
		return "location"
	case "backup.endpoint", "tier.endpoint":
		return "URL"
	case "backup.access-key", "backup.secret-key", "tier.access-key", "tier.secret-key":
		return "credential"
	case "backup.kms-key", "tier.kms-key":
		return "id or ARN"
	case "rack", "dc":
		return "label"
	case "replicas-by-dc":
		return "`eu=3,us=3`, up to 15 together"
	case "databases.one-slot":
		return "list of databases from 1 to 15"
	case "backup.schedule":
		return "10s to 365d, a UTC time of day (`03:00`), or off"
	case "maxmemory-clients":
		return "auto, size, percentage or 0"
	case "replace":
		return "name, id or address"
	case "peer-tls-name":
		return "DNS name without wildcard"
	case "consistency.read", "consistency.write":
		return "[level](consistency.md#the-levels)"
	case "keyspaces":
		return "list of [rules](#keyspace-rules)"
	case "users":
		return "list of [users](security.md#users)"
	case "feed.prefixes":
		return "list of prefixes"
	case "local-settings":
		return "list of settings"
	case "backup.public-keys":
		return "list of age keys"
	case "gossip-key":
		return "32 bytes in hex or base64"
	case "client-output-buffer-limit":
		return "output limit"
	}
	switch {
	case s.Expects == expectAdvertised:
		return "host or host:port"
	case strings.HasPrefix(s.Expects, expectAddress):
		return "address"
	case strings.HasPrefix(s.Expects, "the path of"):
		return "path"
	case s.Kind == KindBool:
		return "boolean"
	case s.Kind == KindDuration && s.Unit != "":
		return s.Unit
	}
	return commonSyntax.ReplaceAllString(s.Expects, "")
}
