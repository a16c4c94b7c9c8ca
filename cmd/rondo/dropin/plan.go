package dropin

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate/redisconf"
)

// storeName is Rondo's directory inside Redis's.
const storeName = "rondo-data"

// Plan describes the node for a command line of redis-server.
type Plan struct {
	Settings  conf.Loaded
	Flags     *pflag.FlagSet // the flags of rondo server that give these settings
	OpenPorts []int          // see node.Options

	directives []redisconf.Directive
	redisDir   string      // absolute
	given      conf.Loaded // the settings of the RONDO_ variables and their file
	image      *Image
	say        func(string)
}

// NewPlan translates the arguments of redis-server. It changes nothing on disk. image is nil outside the image, and say gets
// the messages for the operator.
func NewPlan(args, env []string, image *Image, say func(string)) (p *Plan, err error) {
	p = &Plan{Flags: pflag.NewFlagSet("redis-server", pflag.ContinueOnError), image: image, say: say}
	conf.Bind(p.Flags)
	p.directives, err = redisconf.ReadCommandLine(args)
	if err != nil {
		return nil, err
	}
	translation, err := p.translate()
	if err != nil {
		return nil, err
	}
	p.given, err = conf.Read(nil, "", env)
	if err != nil && len(args) == 0 { // a flag may remove the error, and Load checks again
		return nil, err
	}
	p.redisDir, err = filepath.Abs(p.directive("dir", "."))
	if err != nil {
		return nil, err
	}
	dir, inRedisDir, err := p.chooseDir()
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	if inRedisDir || len(args) > 0 { // otherwise nothing in the setup comes from Redis
		values = p.values(translation)
	}
	values["dir"] = dir
	for name, text := range values {
		if err := p.Flags.Set(name, text); err != nil {
			return nil, err
		}
	}
	p.Settings, err = conf.Load(p.Flags, "", env)
	if err != nil {
		return nil, err
	}
	if p.opensPorts(inRedisDir) {
		p.OpenPorts = p.redisPorts()
	}
	return p, nil
}

// directive returns the value of one of Redis's directives.
func (p *Plan) directive(name, absent string) string {
	if value, found := redisconf.Last(p.directives, name); found {
		return value
	}
	return absent
}

func (p *Plan) is(name, value string) bool { return strings.EqualFold(p.directive(name, ""), value) }

func (p *Plan) has(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, found := redisconf.Last(p.directives, name)
		return found
	})
}

func (p *Plan) isGiven(setting string) bool { return conf.IsGiven(p.given.Source(setting)) }

func (p *Plan) standalone() bool { return !p.isGiven("founders") && !p.isGiven("join") }

// translate refuses the directives without which the node would do harm, and warns of the others that have no counterpart.
func (p *Plan) translate() (redisconf.Translation, error) {
	const cluster = "Remove it. For copies of the data, run a Rondo cluster: see docs/install.md#run-a-cluster"
	switch {
	case p.has("replicaof") && !p.is("replicaof", "no one"):
		return redisconf.Translation{}, errors.New("replicaof is refused, because this node would not follow the master. " + cluster)
	case p.is("cluster-enabled", "yes"):
		return redisconf.Translation{}, errors.New("cluster-enabled yes is refused, because this node cannot join a Redis Cluster. " + cluster)
	}
	for _, d := range p.directives {
		inBoth := d.Name == "sentinel" || d.Name == "dir" // but with other meanings
		if s, ok := conf.Lookup(d.Name); ok && s.Redis == "" && !inBoth {
			return redisconf.Translation{}, fmt.Errorf("%s: %s is a setting of Rondo, not of Redis. Set the variable %s", d.Place, d.Name, s.Env())
		}
	}
	t, err := redisconf.Translate(p.directives)
	for i, note := range t.Notes {
		name := p.directives[i].Name
		text := fmt.Sprintf("%s: %s: %s", note.Place, note.Directive, note.Text)
		switch {
		case note.Outcome == redisconf.Unknown: // it may be a misspelt requirepass
			err = errors.Join(err, errors.New(text))
		case note.Outcome != redisconf.Manual:
		case name == "tls-port" && p.secondPort() != "" && !p.lacksClientCA(): // the forwarding port takes its place
		case isEssential(name):
			err = errors.Join(err, errors.New(text))
		default:
			p.say(text)
		}
	}
	return t, err
}

// isEssential reports whether a node that ignores the directive would admit more clients than Redis, or make its caller wait forever.
func isEssential(directive string) bool {
	return slices.Contains([]string{"protected-mode", "tls-port", "tls-auth-clients", "tls-ca-cert-dir", "daemonize"}, directive)
}

// lacksClientCA reports whether Redis would ask for client certificates that no file of the configuration can check.
func (p *Plan) lacksClientCA() bool {
	optional := p.is("tls-auth-clients", "no") || p.is("tls-auth-clients", "optional")
	return !optional && p.directive("tls-ca-cert-file", "") == ""
}

// secondPort returns Redis's tls-port if Redis has a plain port too.
func (p *Plan) secondPort() string {
	if port := p.directive("tls-port", "0"); port != "0" && !p.is("port", "0") {
		return port
	}
	return ""
}

// chooseDir returns the data directory. It is inside Redis's directory unless the setup has a place for Rondo's data.
func (p *Plan) chooseDir() (dir string, inRedisDir bool, err error) {
	inside := filepath.Join(p.redisDir, storeName)
	own := p.isGiven("dir")
	if p.image != nil && own && filepath.Clean(p.given.Dir) == p.image.DefaultDir() {
		own, err = p.image.hasRondoVolume()
	}
	if err != nil || !own {
		return inside, true, err
	}
	dir, err = filepath.Abs(p.given.Dir)
	if err != nil {
		return "", false, err
	}
	used, err := hasFiles(dir)
	if err != nil || used {
		return dir, false, err
	}
	used, err = hasFiles(inside)
	if used {
		err = fmt.Errorf("the data directory %s is empty, but %s has the data of an earlier start. Move that data, or remove the volume or the variable that selects the empty directory", dir, inside)
	}
	return dir, false, err
}

// values returns the settings that replace Redis's. A directive overrides a variable, and a variable overrides Redis's default.
func (p *Plan) values(t redisconf.Translation) map[string]string {
	values := map[string]string{}
	listen := conf.Default().Listen // a translation leaves out Rondo's defaults
	for _, v := range t.Values {
		if v.Name == "listen" {
			listen = v.Text
		} else if !v.Implied || !p.isGiven(v.Name) {
			values[v.Name] = v.Text
		}
	}
	delete(values, "protected-mode") // it would open the console too: see opensPorts
	if p.has("bind", "port", "tls-port") || !p.isGiven("listen") {
		values["listen"] = listen
	}
	host, _, _ := net.SplitHostPort(listen)
	if port := p.secondPort(); port != "" {
		values["forward"] = net.JoinHostPort(host, port)
	}
	if len(t.Users) > 0 {
		values["users"] = t.UsersSetting()
	}
	if p.standalone() && !p.isGiven("cluster.commands") {
		values["cluster.commands"] = "no"
	}
	if !p.isGiven("advertise") && hasOnlyLoopback() {
		values["advertise"] = cmp.Or(values["advertise"], "127.0.0.1")
	}
	return values
}

// hasOnlyLoopback reports whether the machine has no address to advertise, as in a container without a network.
func hasOnlyLoopback() bool {
	local, err := conf.LocalAddrs()
	if err == nil {
		_, err = conf.Default().AdvertiseAddr(netip.AddrPortFrom(netip.IPv4Unspecified(), 1), local)
	}
	return err != nil
}

// opensPorts reports whether Redis's ports admit other machines without a password. That is the default of Redis's image only.
func (p *Plan) opensPorts(inRedisDir bool) bool {
	switch {
	case !p.standalone() || p.isGiven("protected-mode"):
		return false
	case p.has("protected-mode"):
		return p.is("protected-mode", "no")
	}
	return p.image != nil && inRedisDir && isWithin(p.redisDir, p.image.Data)
}

// redisPorts returns the ports on which the node replaces Redis.
func (p *Plan) redisPorts() (ports []int) {
	_, listen, _ := net.SplitHostPort(p.Settings.Listen)
	for _, text := range []string{listen, p.secondPort()} {
		if port, err := strconv.Atoi(text); err == nil {
			ports = append(ports, port)
		}
	}
	return ports
}

func isWithin(path, dir string) bool {
	rest, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rest)
}
