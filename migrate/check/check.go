package check

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/redisconf"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/script"
)

// Run checks a source, and looks at about sampleSize keys of each master. It fails if a master cannot be reached, or is loading.
func Run(ctx context.Context, source *endpoint.Server, sampleSize int) (Report, error) {
	if source.Product == "Rondo" {
		return Report{}, fmt.Errorf("%s is Rondo already; give the URL of the Redis that you want to replace", source.Endpoint)
	}
	var masters []*master
	for _, shard := range source.Shards() {
		m, err := gather(ctx, shard, sampleSize)
		if err != nil {
			return Report{}, err
		}
		masters = append(masters, m)
	}
	r := judge(masters)
	r.Source = source.String()
	return r, nil
}

func judge(masters []*master) Report {
	r := Report{
		WillNotWork: []Finding{}, Differs: []Finding{}, DiffersInCluster: []Finding{}, Settings: []Finding{}, // [] in JSON
		Import: Import{Findings: []Finding{}}, UptimeSeconds: masters[0].info.Int("uptime_in_seconds"),
	}
	calls, keys := map[string]int64{}, map[int]int64{}
	var sample []key
	for _, m := range masters {
		for name, n := range m.calls() {
			calls[name] += n
			r.Calls += n
		}
		for db, n := range m.keys {
			keys[db] += n
			r.Keys += n
		}
		sample = append(sample, m.sample...)
		r.UptimeSeconds = min(r.UptimeSeconds, m.info.Int("uptime_in_seconds"))
	}
	r.judgeDatabases(keys)
	r.judgeSample(sample, selection.Route{Kvrocks: masters[0].info["kvrocks_version"] != ""})
	r.Keys = max(r.Keys, int64(r.Sampled))
	r.judgeLibraries(masters)
	r.judgeDifferences(calls, masters)
	r.judgeCommands(calls)
	r.judgeSettings(masters)
	r.judgeClients(masters)
	for _, m := range masters {
		where := ""
		if len(masters) > 1 {
			where = " at " + m.addr
		}
		r.judgeImport(m, where)
	}
	r.listGaps(masters)
	return r
}

func (r *Report) judgeDatabases(keys map[int]int64) {
	var high []string
	needed := 0
	for _, db := range slices.Sorted(maps.Keys(keys)) {
		if db >= endpoint.MaxDatabases {
			high = append(high, fmt.Sprintf("database %d has %s", db, count(max(keys[db], 1), "key")))
		} else if db >= endpoint.DefaultDatabases {
			needed = db + 1
		}
	}
	if needed > 0 {
		add(&r.WillNotWork, Finding{Subject: "Databases", Text: fmt.Sprintf("Rondo has %d databases by default, but database %d has keys. "+
			"Start all nodes with --databases %d or more.", endpoint.DefaultDatabases, needed-1, needed)})
	}
	if len(high) > 0 {
		add(&r.WillNotWork, Finding{Subject: "Databases", Text: fmt.Sprintf("Rondo has at most the databases 0 to %d, but %s. Renumber these databases with rondo import --db.",
			endpoint.MaxDatabases-1, strings.Join(high, ", "))})
	}
}

// judgeLibraries loads the libraries into Rondo's own interpreter. Code that is being loaded has no access to keys or files.
func (r *Report) judgeLibraries(masters []*master) {
	loaded, seen := script.NewEngine(script.Options{}).Libraries(), map[string]string{}
	for _, m := range masters {
		for _, l := range m.libraries {
			f := Finding{Subject: "Function library " + l.name, Page: "docs/scripts.md#function-libraries"}
			if code, ok := seen[l.name]; ok && code != l.code {
				f.Text = "The masters have different code under this name, but all nodes of Rondo share one library. Load the same code on all masters."
				add(&r.WillNotWork, f)
			} else if !ok {
				seen[l.name] = l.code
				if _, err := loaded.Load(l.code, false); err != nil {
					f.Text = fmt.Sprintf("Rondo cannot load it: %q.", err)
					add(&r.WillNotWork, f)
				}
			}
		}
	}
}

// judgeCommands reports the commands that Rondo lacks or refuses. Commands with the same explanation share a finding.
func (r *Report) judgeCommands(calls map[string]int64) {
	known := server.Commands()
	var topology []string
	groups := map[[2]string][]string{} // by subject and text
	for _, name := range slices.Sorted(maps.Keys(calls)) {
		why, ok := known[name]
		family, _, ofModule := strings.Cut(name, ".")
		group := [2]string{displayName(name), "Rondo lacks this command."}
		switch {
		case ok && why == "", name == "replconf": // REPLCONF comes with PSYNC, and from an earlier check
			continue
		case isTopology(name, ok):
			topology = append(topology, name)
			continue
		case ok:
			group[1] = "Rondo refuses this command: " + why + "."
		case ofModule:
			group = [2]string{displayName(family) + ".*", "Rondo cannot load modules, and lacks these commands."}
		}
		groups[group] = append(groups[group], name)
	}
	var found []Finding
	for group, names := range groups {
		found = append(found, Finding{Subject: group[0], Text: group[1], Commands: uses(calls, names...), Page: "docs/commands.md#refused"})
	}
	slices.SortFunc(found, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(b.calls(), a.calls()), cmp.Compare(a.Subject, b.Subject))
	})
	r.WillNotWork = append(r.WillNotWork, found...)
	if len(topology) > 0 {
		add(&r.Differs, Finding{Subject: "Replicas and slots", Commands: uses(calls, topology...), Page: "docs/commands.md#refused",
			Text: "Rondo does not serve these commands. They come from Redis's replicas, Sentinel and redis-cli --cluster, which Rondo does not need. " +
				"A tool that reads changes by posing as a replica cannot follow Rondo."})
	}
}

// isTopology reports whether a command that Rondo does not serve only arranges Redis's own servers. Every replicated source has such
// calls, and they do not come from an application.
func isTopology(name string, refused bool) bool {
	return refused && strings.HasPrefix(name, "cluster|") || slices.Contains([]string{
		"psync", "sync", "replicaof", "slaveof", "failover", "trimslots", "cluster|syncslots", "cluster|migration", "cluster|migrateslots",
		"cluster|getslotmigrations", "cluster|cancelslotmigrations",
	}, name)
}

// judgeSettings lists the settings to make, and the directives to look at. Masters usually agree, and then each appears once.
func (r *Report) judgeSettings(masters []*master) {
	var values, users []string
	for _, m := range masters {
		t, err := redisconf.Translate(redisconf.FromServer(m.settings(), m.users))
		if err != nil {
			add(&r.NotChecked, Finding{Subject: "Settings", Text: fmt.Sprintf("They cannot be translated: %v.", err)})
			continue
		}
		for _, n := range t.Notes {
			if n.Outcome == redisconf.Manual {
				add(&r.Settings, Finding{Subject: n.Directive, Text: n.Text})
			}
		}
		for _, v := range t.Values {
			switch {
			case slices.Contains([]string{"dir", "listen", "forward", "peer", "gossip", "admin", "advertise"}, v.Name): // of one machine
			case v.Secret:
				values = append(values, v.Name+" (not shown)")
			default:
				values = append(values, v.Name+": "+v.Text)
			}
		}
		for _, u := range t.Users {
			users = append(users, u.Name)
		}
	}
	if slices.Sort(values); len(values) > 0 {
		r.Settings = slices.Insert(r.Settings, 0,
			Finding{Subject: "Settings to carry over", Text: strings.Join(slices.Compact(values), "; ") + ".", Page: "docs/configuration.md"})
	}
	if slices.Sort(users); len(users) > 0 {
		add(&r.Settings, Finding{Subject: "Users to carry over", Page: "docs/security.md#users",
			Text: strings.Join(slices.Compact(users), ", ") + ". rondo import copies no users. Use rondo config import, or ACL SETUSER at any node."})
	}
}

// judgeClients advises the settings with which libraries find the kind of server that they know.
func (r *Report) judgeClients(masters []*master) {
	switch {
	case masters[0].info["cluster_enabled"] != "1":
		add(&r.Settings, Finding{Subject: "Clients of a single Redis", Text: redisconf.SingleAdvice, Page: redisconf.SinglePage})
	case slices.ContainsFunc(masters, func(m *master) bool { return m.info.Int("connected_slaves") > 0 }):
		add(&r.Settings, Finding{Subject: "Clients that read from replicas", Page: "docs/clients.md#read-from-replicas",
			Text: "By default, Rondo's slot map names no replicas. If a client reads only from replicas, set cluster.list-replicas on all nodes."})
	}
}

// listGaps says what the check cannot know.
func (r *Report) listGaps(masters []*master) {
	gap := func(subject, text string) { add(&r.NotChecked, Finding{Subject: subject, Text: text}) }
	for _, m := range masters {
		for _, f := range m.refusals {
			add(&r.NotChecked, f)
		}
		if _, ok := m.info["# Commandstats"]; !ok {
			gap("Commands", "INFO has no section commandstats, so the commands in use are unknown. Compare them with docs/commands.md.")
		} else if m.before(7) {
			gap("Subcommands", "Before Redis 7.0, the statistics do not show subcommands.")
		}
		if slices.Contains(slices.Collect(maps.Values(m.keys)), 0) {
			gap("Number of keys", "The source has not counted its keys. It may have many more than this report shows; --sample looks at more.")
		}
		if m.info["role"] == "slave" {
			gap("Reads at the master", "The source is a replica, so its statistics lack the master's reads. Check the master too.")
		} else if m.info.Int("connected_slaves") > 0 {
			gap("Reads at replicas", "The statistics of replicas were not read. If clients read there, their commands are missing.")
		}
	}
	if int64(r.Sampled) < r.Keys {
		gap("Keys outside the sample", fmt.Sprintf("The sample had %s of %s. A rare type or a large key may be among the rest; --sample looks at more.",
			humanize.Comma(int64(r.Sampled)), count(r.Keys, "key")))
	}
	add(&r.NotChecked, Finding{Subject: "Options of commands, and scripts", Page: "docs/commands.md#refused",
		Text: "The statistics show neither options, such as those that Redis 8 has added for streams, nor the source of EVAL scripts."})
}
