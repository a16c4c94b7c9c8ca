//go:build blackbox

package migrate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	precheck "github.com/rondokv/rondo/migrate/check"
	"github.com/rondokv/rondo/migrate/redisconf"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// forEachProgram runs a test with redis-server, and with the servers that REDIS_8 and VALKEY name.
func forEachProgram(t *testing.T, test func(t *testing.T, program string)) {
	test(t, harness.Tool(t, "redis-server"))
	for _, variable := range []string{"REDIS_8", "VALKEY"} {
		if program := os.Getenv(variable); program != "" {
			t.Run(variable, func(t *testing.T) { test(t, program) })
		}
	}
}

// runCheck runs rondo check, and returns its report and its JSON.
func runCheck(t *testing.T, url string) (r precheck.Report, text string) {
	t.Helper()
	cmd := rondo("check", "--json", url)
	var complaint bytes.Buffer
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if json.Unmarshal(out, &r) != nil || cmd.ProcessState.ExitCode() != min(len(r.WillNotWork), 1) {
		t.Fatalf("rondo check: %v\n%s%s", err, out, &complaint)
	}
	return r, string(out)
}

func subjectsOf(findings []precheck.Finding) (all []string) {
	for _, f := range findings {
		all = append(all, f.Subject)
	}
	return all
}

// converse sends commands that are separated by semicolons, and returns the last reply.
func converse(c *harness.Conn, commands string) (reply string) {
	for command := range strings.SplitSeq(commands, ";") {
		reply = c.Do(strings.Fields(command)...)
	}
	return reply
}

func TestCheckCommand(t *testing.T) {
	t.Parallel()
	forEachProgram(t, func(t *testing.T, program string) {
		source := harness.StartRedisProgram(t, program, "--databases", "20", "--requirepass", "hunter2", "--maxmemory", "1gb", "--timeout", "600")
		c, url := harness.Dial(t, source.Addr), "redis://:hunter2@"+source.Addr
		converse(c, "AUTH hunter2; SELECT 3; HSET h f v; SETBIT long 536870912 1")
		c.Do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 1 end)")

		first, text := runCheck(t, url)
		settings := subjectsOf(first.Settings)
		if len(first.WillNotWork) > 0 || first.Sampled != 2 || first.Import.Method != precheck.Replica || len(first.NotChecked) != 1 ||
			!slices.Contains(settings, "maxmemory 1073741824") || !slices.Contains(settings, "Long strings") ||
			!strings.Contains(text, "timeout: 600") || strings.Contains(text, "hunter2") {
			t.Errorf("the first report:\n%s", text)
		}
		if second, text := runCheck(t, url); !slices.Equal(subjectsOf(slices.Concat(second.WillNotWork, second.Differs, second.DiffersInCluster)),
			subjectsOf(slices.Concat(first.Differs, first.DiffersInCluster))) {
			t.Errorf("the check has found its own commands:\n%s", text)
		}
		if info := c.Do("INFO", "all"); !strings.Contains(info, "rdb_changes_since_last_save:3\r") || !strings.Contains(info, "total_forks:0\r") {
			t.Errorf("the check has written or forked:\n%s", info)
		}

		want := []string{"Databases", "LOLWUT"}
		if converse(c, "VADD vectors VALUES 1 1 element") == ":1\r\n" {
			want = []string{"Databases", "Keys of the type vectorset", "LOLWUT", "VADD"}
		}
		converse(c, "LOLWUT; LOLWUT; SELECT 17; SET k v")
		if r, text := runCheck(t, url); !slices.Equal(subjectsOf(r.WillNotWork), want) {
			t.Errorf("want %q:\n%s", want, text)
		}
	})
}

func TestCheckGoesOnWhereCommandsAreForbidden(t *testing.T) {
	t.Parallel()
	hosted := harness.StartRedis(t, "--rename-command", "CONFIG", "", "--rename-command", "ACL", "", "--rename-command", "PSYNC", "",
		"--maxmemory-policy", "allkeys-lfu")
	r, text := runCheck(t, hosted.Addr)
	if gaps := subjectsOf(r.NotChecked); r.Import.Method != precheck.Scan || !slices.Contains(gaps, "CONFIG GET") || !slices.Contains(gaps, "ACL LIST") ||
		!strings.Contains(text, "maxmemory-policy: allkeys-lfu") {
		t.Errorf("without CONFIG, ACL and PSYNC:\n%s", text)
	}
	s := newSite(t, harness.StartRedis(t).Addr)
	s.do(0, "k", "SET K v")
	for denied, want := range map[string]precheck.Method{
		"psync": precheck.Scan, "psync dump": precheck.File, "acl": precheck.Unknown, "acl replconf": precheck.Scan,
		"acl replconf scan": precheck.File, "memory function type": precheck.Replica,
	} {
		if r, text := runCheck(t, s.restrictedURL(strings.Fields(denied)...)); r.Import.Method != want {
			t.Errorf("without %s, want the method %s:\n%s", denied, want, text)
		}
	}
}

func TestCheckReadsEveryMaster(t *testing.T) {
	t.Parallel()
	s := startCluster(t)
	for i, key := range []string{"b", "c", "a"} { // one for each master
		s.do(0, key, "SET K v"+strings.Repeat("; LOLWUT", i+1))
	}
	if r, text := runCheck(t, s.url()); r.Sampled != 3 || len(r.WillNotWork) != 1 || r.WillNotWork[0].Commands[0] != (precheck.Use{Name: "LOLWUT", Calls: 6}) {
		t.Errorf("want 3 keys, and only 6 calls of LOLWUT:\n%s", text)
	}
}

// TestCheckAgreesWithRondo runs commands at Redis and at Rondo. Their replies must differ, and the check must have said so.
func TestCheckAgreesWithRondo(t *testing.T) {
	t.Parallel()
	node := harness.StartRondo(t, harness.Options{})
	listed, err := newSite(t, node.Clients).client(0, 0).CommandList(t.Context(), nil).Result()
	must(t, err)
	served := server.Commands()
	maps.DeleteFunc(served, func(_, why string) bool { return why != "" })
	if slices.Sort(listed); !slices.Equal(listed, slices.Sorted(maps.Keys(served))) {
		t.Errorf("COMMAND LIST has\n%q, but the check expects\n%q", listed, slices.Sorted(maps.Keys(served)))
	}
	c := harness.Dial(t, node.Clients)
	for name, why := range server.Commands() {
		if why != "" && !strings.Contains(name, "|") && !strings.Contains(c.Do(name), why) {
			t.Errorf("%s is not refused with %q", name, why)
		}
	}
	source := harness.StartRedis(t, "--enable-debug-command", "yes")
	agree := func(target string, findings func(precheck.Report) []precheck.Finding, probes map[string]string) {
		from, to := harness.Dial(t, source.Addr), harness.Dial(t, target)
		for subject, commands := range probes {
			if reply := converse(from, commands); reply[0] == '-' || reply == converse(to, commands) {
				t.Errorf("%s: expected a reply of Redis that Rondo does not give, but got %q", subject, reply)
			}
		}
		r, text := runCheck(t, source.Addr)
		for subject := range probes {
			if !slices.Contains(subjectsOf(findings(r)), subject) {
				t.Errorf("the report lacks %q:\n%s", subject, text)
			}
		}
	}
	agree(node.Forward, func(r precheck.Report) []precheck.Finding { return r.Differs }, map[string]string{
		"Limits of scripts":    "EVAL return#string.rep('x',70e6) 0",
		"Lua":                  "EVAL return(cjson.encode({z=1,a=2,m=3,b=4})) 0",
		"DEBUG":                "DEBUG SET-ACTIVE-EXPIRE 1",
		"Order of hash fields": "HSET h z 1 a 2; HKEYS h",
		"Trimming of streams":  "XADD x 1 f v; XADD x 2 f v; XTRIM x MAXLEN ~ 1",
		"WATCH":                "SADD s a; WATCH s; SADD s a; MULTI; EXEC",
		"LCS":                  "SETRANGE l 5000 x; LCS l l LEN",
		"Geo searches":         "GEOADD g 1 1 a -1 -1 b 1 -1 c -1 1 d; GEORADIUS g 0.5 0.5 500 km",
		"OBJECT IDLETIME":      "SET i v; OBJECT IDLETIME i",
		"Encodings":            "SET e 1; APPEND e 1; OBJECT ENCODING e",
	})
	if testing.Short() {
		testenv.SkipPart(t, "a cluster", "runs only without -short")
		return
	}
	ring := harness.StartRing(t, 3, harness.Options{})
	agree(ring.Nodes[0].Clients, func(r precheck.Report) []precheck.Finding { return r.DiffersInCluster }, map[string]string{
		"SWAPDB":               "SWAPDB 1 2",
		"Commands on all keys": "FLUSHALL; MSET a 1 b 1 c 1; DBSIZE",
	})
}

// TestImportedConfigGivesTheSameServer imports what CONFIG REWRITE has written, and starts a node with the result.
func TestImportedConfigGivesTheSameServer(t *testing.T) {
	t.Parallel()
	forEachProgram(t, func(t *testing.T, program string) {
		dir := t.TempDir()
		file, script, yaml := filepath.Join(dir, "redis.conf"), filepath.Join(dir, "server"), filepath.Join(dir, "rondo.yml")
		must(t, os.WriteFile(file, []byte("rename-command KEYS \"\"\n"), 0o600))
		must(t, os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\nexec '%s' '%s' \"$@\"\n", program, file), 0o700))
		source := harness.StartRedisProgram(t, script)
		c := harness.Dial(t, source.Addr)
		if reply := converse(c, `ACL SETUSER app on >one >two ~app:* &news +@all -@dangerous -incr (%R~other:* +get); `+
			`CONFIG SET requirepass a"b#'\ timeout 600 maxmemory 1g maxmemory-policy allkeys-lfu notify-keyspace-events Ex; CONFIG REWRITE`); reply != "+OK\r\n" {
			t.Fatal(reply)
		}
		out, err := rondo("config", "import", file).Output()
		must(t, err)
		must(t, os.WriteFile(yaml, out, 0o600))
		must(t, rondo("config", "check", "--config", yaml).Run())

		from, to := harness.Dial(t, source.Addr), harness.Dial(t, harness.StartRondo(t, harness.Options{Flags: []string{"--config", yaml}}).Forward)
		for command := range strings.SplitSeq(`GET k; AUTH a"b#'\; CONFIG GET timeout; CONFIG GET maxmemory; CONFIG GET maxmemory-policy; `+
			`CONFIG GET notify-keyspace-events; CONFIG GET proto-max-bulk-len; AUTH app three; AUTH app one; AUTH app two; SET app:1 1; INCR app:1; `+
			`GET other:1; SET other:1 1; FLUSHALL; PUBLISH news x; PUBLISH other x`, ";") {
			want, got := converse(from, command), converse(to, command)
			if code, _, _ := strings.Cut(want, " "); want[0] != '-' && got != want || !strings.HasPrefix(got, code) {
				t.Errorf("%s: got %q, want %q\n%s", command, got, want, out)
			}
		}
		if reply := converse(to, `AUTH default a"b#'\; KEYS *`); !strings.HasPrefix(reply, "-NOPERM") {
			t.Errorf("KEYS was disabled, but got %q", reply)
		}

		config, err := open(t, "redis://default:a%22b%23%27%5C@"+source.Addr).Shards()[0].Client(0).ConfigGet(t.Context(), "*").Result()
		must(t, err)
		all, err := redisconf.Translate(redisconf.FromServer(config, nil))
		must(t, err)
		for _, n := range all.Notes {
			if n.Outcome == redisconf.Unknown {
				t.Logf("unknown: %s", n.Directive)
			}
		}
		if n := all.Count(redisconf.Unknown); n > len(config)/20 { // a later version of the server may add a few
			t.Errorf("%d of %d settings are unknown", n, len(config))
		}
	})
}
