package check

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/migrate/endpoint"
)

// master holds the facts of one master. A field is empty if the source has refused to tell.
type master struct {
	addr      string
	info      endpoint.Info
	config    map[string]string
	users     []string // the lines of ACL LIST
	libraries []library
	modules   []string
	keys      map[int]int64 // by database; 0 if the source has not counted them
	sample    []key
	follow    access // to the commands of a replica
	scan      access // to SCAN and DUMP
	refusals  []Finding
}

type library struct{ name, code string }

// gather reads the facts of a master. It fails only if the connection does.
func gather(ctx context.Context, shard endpoint.Shard, sampleSize int) (*master, error) {
	m, c := &master{addr: shard.Endpoint.Addr}, shard.Client(0)
	steps := []struct {
		subject, loss string
		read          func() error
	}{
		// INFO comes first, so that the statistics lack the commands of this check.
		{"INFO", "The commands in use are unknown.", func() error { return m.readInfo(ctx, c) }},
		{"Keyspace", "The databases in use are unknown.", func() (err error) { m.keys, err = shard.Databases(ctx); return err }},
		{"CONFIG GET", "Compare the settings of your service with docs/configuration.md, above all notify-keyspace-events.",
			func() (err error) { m.config, err = c.ConfigGet(ctx, "*").Result(); return err }},
		{"ACL LIST", "Create the users of your service in Rondo yourself.", func() error { return m.readUsers(ctx, c) }},
		{"FUNCTION LIST", "Function libraries were not compiled.", func() error { return m.readLibraries(ctx, c) }},
		{"Sample of keys", "Module types and large keys may be missing.", func() error { return m.readSample(ctx, shard, sampleSize) }},
		{"Rights of the import", "The import will find out.", func() error { return m.readAccess(ctx, c, shard.Endpoint.User) }},
	}
	for _, step := range steps {
		switch err := step.read(); {
		case err == nil:
		case endpoint.Code(err) == "" || endpoint.Transient(err):
			return nil, fmt.Errorf("%s: %s: %w", m.addr, step.subject, err)
		default:
			m.refusals = append(m.refusals, Finding{Subject: step.subject, Text: fmt.Sprintf("The source replied %q. %s", reply(err), step.loss)})
		}
	}
	return m, nil
}

// reply returns the text of an error reply, without the arguments that Redis repeats for an unknown command.
func reply(err error) string {
	text, _, _ := strings.Cut(err.Error(), ", with args beginning with")
	return strings.TrimSpace(text)
}

// before reports whether the master is older than a major version of Redis.
func (m *master) before(major int) bool {
	first, _, _ := strings.Cut(m.info["redis_version"], ".")
	n, err := strconv.Atoi(first)
	return err == nil && n < major
}

func (m *master) readInfo(ctx context.Context, c *endpoint.Client) error {
	text, err := c.Info(ctx, "all").Result()
	if endpoint.Code(err) != "" { // some services allow only the default sections
		text, err = c.Info(ctx).Result()
	}
	m.info = endpoint.Info{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		if m.info[name] = value; name == "module" { // one line for each
			m.modules = append(m.modules, endpoint.Fields(value)["name"])
		}
	}
	return err
}

// settings returns the master's settings. If it forbids CONFIG, its INFO still shows those of eviction.
func (m *master) settings() map[string]string {
	if len(m.config) > 0 || m.info["maxmemory_policy"] == "" {
		return m.config
	}
	return map[string]string{"maxmemory": m.info["maxmemory"], "maxmemory-policy": m.info["maxmemory_policy"]}
}

// calls returns the calls of each command by its name in lower case. A command that has always failed does not work in Redis either.
func (m *master) calls() map[string]int64 {
	calls := map[string]int64{}
	for field, value := range m.info {
		if name, ok := strings.CutPrefix(field, "cmdstat_"); ok {
			if f := endpoint.Fields(value); f.Int("calls") > f.Int("failed_calls") {
				calls[strings.ToLower(name)] = f.Int("calls")
			}
		}
	}
	// Redis counts lines of HTTP as commands.
	maps.DeleteFunc(calls, func(name string, _ int64) bool { return name == "post" || name == "host_" })
	return calls
}

func (m *master) readUsers(ctx context.Context, c *endpoint.Client) (err error) {
	if !m.before(6) {
		m.users, err = c.Do(ctx, "ACL", "LIST").StringSlice()
	}
	return err
}

func (m *master) readLibraries(ctx context.Context, c *endpoint.Client) error {
	if m.before(7) {
		return nil
	}
	list, err := c.Do(ctx, "FUNCTION", "LIST", "WITHCODE").Slice()
	for _, item := range list {
		var l library
		pairs, _ := item.([]any)
		for ; len(pairs) >= 2; pairs = pairs[2:] {
			switch text, _ := pairs[1].(string); pairs[0] {
			case "library_name":
				l.name = text
			case "library_code":
				l.code = text
			}
		}
		m.libraries = append(m.libraries, l)
	}
	return err
}
