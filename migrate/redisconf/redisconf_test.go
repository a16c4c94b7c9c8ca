package redisconf

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/resp"
)

// write makes files in a new directory, and returns the path of redis.conf there.
func write(t testing.TB, main string, others map[string]string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "a[b]")
	put := func(name, text string) {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	put("redis.conf", main)
	for name, text := range others {
		put(name, text)
	}
	return filepath.Join(dir, "redis.conf")
}

func translateFile(path string) (Translation, error) {
	directives, err := Read(path)
	if err != nil {
		return Translation{}, err
	}
	return Translate(directives)
}

// load checks that a node reads the YAML as the translation means it.
func load(t testing.TB, tr Translation) (conf.Config, string) {
	t.Helper()
	var b strings.Builder
	if err := tr.WriteYAML(&b); err != nil {
		t.Fatal(err)
	}
	l, err := conf.Load(nil, write(t, b.String(), nil), nil)
	if err != nil {
		t.Fatalf("%v\n%s", err, &b)
	}
	for _, v := range tr.Values {
		if s, _ := conf.Lookup(v.Name); s.Get(l.Config) != v.Text {
			t.Errorf("%s is read back as %q, want %q", v.Name, s.Get(l.Config), v.Text)
		}
	}
	for _, n := range tr.Notes {
		if n.Text == "" || !strings.Contains(b.String(), "# "+Printable(n.Place)+": "+n.Directive+"\n") {
			t.Errorf("the output does not account for %+v", n)
		}
	}
	return l.Config, b.String()
}

func hash(password string) string { return fmt.Sprintf("#%x", sha256.Sum256([]byte(password))) }

const certificates = "tls-cert-file /c.pem\ntls-key-file /k.pem\n"

func TestDirectives(t *testing.T) {
	for _, c := range []struct {
		text     string
		values   string // name=value with ; between; name= for the default
		outcomes string // of the first directives: t(ranslated), n(ot needed), m(anual), u(nknown)
		says     string
	}{
		{"hz 10", "listen=0.0.0.0:6379;proto-max-bulk-len=512mb", "", ""},
		{"  TimeOut\t30   # don't \"wait", "timeout=30", "t", ""},
		{"latency-tracking-info-percentiles 90 99.5", "latency-tracking-info-percentiles=90 99.5", "t", ""},
		{"timeout 30\ntimeout 0", "timeout=", "nt", "replaced by redis.conf:2"},
		{"hash-max-listpack-value 1kb\nhash-max-ziplist-value 2K", "hash-max-listpack-value=2000", "nt", ""},
		{"list-max-ziplist-size 5\nslave-read-only yes\nprimaryauth hunter2\nbio_cpulist 1", "list-max-listpack-size=", "nnnn", ""},
		{"commandlog-execution-slower-than 7\nloglevel nothing\nlog-format json", "slowlog-log-slower-than=7;log.level=error;log.format=json", "ttt", ""},
		{"maxclients lots", "maxclients=", "m", "a whole number"},
		{"port 1\nrequirpass hunter2\nreplicas 1\nmine.token hunter2", "replicas=", "tuun", ""},
		{"slaveof 10.0.0.1 6379\nloadmodule /m.so hunter2\nunixsocketgroup web\ndaemonize no", "", "mmmn", ""},
		{"unixsocket r.sock\nunixsocketperm 770\ndir /d", "unixsocket=/d/r.sock;unixsocketperm=770", "tt", "while Redis uses this socket"},
		{"databases 16", "", "n", ""},
		{"databases 17", "databases.count=17", "t", ""},
		{"databases 1025", "databases.count=128", "m", "0 to 127"},

		{"bind 127.0.0.1 -::1\nport 7000", "listen=127.0.0.1:7000", "tt", "::1"},
		{"bind 127.0.0.1 -10.0.0.4 10.0.0.5", "listen=10.0.0.5:6379", "m", "127.0.0.1 10.0.0.4"},
		{"bind * -::*", "listen=0.0.0.0:6379", "t", ""},
		{`bind "fd00::1"`, "listen=[fd00::1]:6379", "t", ""},
		{"port 0\nbind *", "listen=", "mt", "always listens on TCP"},
		{"port 60000", "listen=0.0.0.0:60000;forward=0.0.0.0:59000;admin=0.0.0.0:56000", "t", ""},
		{"port 0\ntls-port 6380\ntls-ca-cert-file ca.pem\ndir /d\n" + certificates, "listen=0.0.0.0:6380;tls.required=yes;tls.cert=/c.pem;tls.client-ca=/d/ca.pem", "tttttt", ""},
		{"tls-port 6380\ntls-auth-clients optional\ntls-ca-cert-file /a\n" + certificates, "listen=0.0.0.0:6379;tls.required=;tls.key=/k.pem;tls.client-ca=;tls.intermediates=/a", "mtttt", ""},
		{"tls-port 6380\nport 0\n" + certificates, "tls.client-ca=", "m", "requires certificates"},
		{certificates, "tls.cert=", "nn", ""},
		{"cluster-enabled yes\ncluster-announce-ip 10.0.0.9\ncluster-announce-port 7", "advertise=10.0.0.9:7", "mtt", ""},

		{"dir /var/lib/redis/6379/", "dir=/var/lib/rondo/6379", "t", ""},
		{`dir "/mnt/my disk: #1"`, "dir=/mnt/my disk: #1/rondo-data", "t", ""},
		{"dir ./", "dir=rondo-data", "t", ""},
		{"logfile /var/log/redis.log", "log.file=", "m", ""},
		{"appendfsync always\nappendonly YES\nsave \"\"", "durability=always", "tnn", ""},
		{"appendfsync always\nsave \"\"\nsave 60 1", "durability=", "nnn", ""},
		{"save 60 1\nsave \"\"", "", "nm", "after a restart"},
		{"maxmemory 2gb", "maxmemory=", "m", "memory.limit"},
		{"maxmemory 2GB\nmaxmemory-policy AllKeys-LRU", "maxmemory=2gb;maxmemory-policy=allkeys-lru", "tt", ""},
		{"maxmemory 1g\nmaxmemory-policy volatile-lrm", "maxmemory=1000000000;maxmemory-policy=volatile-lru", "tm", ""},

		{"lua-time-limit 100", "busy-reply-threshold=", "m", "would end the script"},
		{"lua-time-limit 9000", "busy-reply-threshold=9000", "t", ""},
		{"proto-max-bulk-len 1gb", "proto-max-bulk-len=512mb", "m", ""},
		{"client-query-buffer-limit 2mb", "proto-max-bulk-len=2mb;client-query-buffer-limit=2mb", "t", ""},
		{"maxmemory-clients 1GB", "maxmemory-clients=1gb", "t", ""},
		{"maxmemory-clients 5%", "maxmemory-clients=5%", "t", "of memory.limit"},
		{"maxmemory-clients 0", "maxmemory-clients=", "n", "stalled"},
		{"notify-keyspace-events Exo", "notify-keyspace-events=xE", "m", "classes o."},
		{"client-output-buffer-limit pubsub 1mb 0 0\nclient-output-buffer-limit slave 0 0 0\nclient-output-buffer-limit normal 1gb 0 0 pubsub 2mb 1mb 5",
			"client-output-buffer-limit=normal 1gb 0 0 pubsub 2mb 1mb 5", "nnt", ""},
		{"client-output-buffer-limit normal 0 0 0", "client-output-buffer-limit=", "m", ""},

		{"requirepass #a#b # old", "requirepass=#a#b", "t", ""},
		{`requirepass "!a \"b\" # \x41\n"`, "requirepass=!a \"b\" # A\n", "t", ""},
		{`requirepass 'it\'s # \n'`, `requirepass=it's # \n`, "t", ""},
		{"requirepass null", "requirepass=null", "t", ""},
		{"port 1\npidfile \"a\\nlisten: b\\xff\"", "listen=0.0.0.0:1", "tn", ""},
	} {
		t.Run(c.text, func(t *testing.T) {
			tr, err := translateFile(write(t, c.text, nil))
			if err != nil {
				t.Fatal(err)
			}
			config, out := load(t, tr)
			for pair := range strings.FieldsFuncSeq(c.values, func(r rune) bool { return r == ';' }) {
				name, want, _ := strings.Cut(pair, "=")
				s, _ := conf.Lookup(name)
				if want == "" {
					want = s.Default()
				}
				if got := s.Get(config); got != want {
					t.Errorf("%s is %q, want %q", name, got, want)
				}
			}
			var outcomes, texts string
			for _, n := range tr.Notes {
				outcomes, texts = outcomes+string(n.Outcome[0]), texts+n.Text
			}
			if !strings.HasPrefix(outcomes, c.outcomes) || !strings.Contains(texts, c.says) || strings.Contains(out, "hunter2") {
				t.Errorf("outcomes %s, want %s and %q, and no password:\n%s", outcomes, c.outcomes, c.says, out)
			}
		})
	}
}

func TestUsers(t *testing.T) {
	const all = " ~* &* +@all"
	for _, c := range []struct {
		text, acl   string
		requirepass string
		users       []string // name and rules
		manual      int
	}{
		{text: `user app on ">hunter2 x" >gone <gone ` + hash("b") + ` ~app:* +@read # the shop`,
			users: []string{"app on " + hash("hunter2 x") + " " + hash("b") + " ~app:* resetchannels -@all +@read"}},
		{text: "aclfile users.acl", acl: "# users\r\nUSER a on >\"hunter2 (~b:* +get +ts.get) +@search\r\n",
			users: []string{"a on " + hash(`"hunter2`) + " resetchannels -@all (~b:* resetchannels -@all +get)"}},
		{text: "acl-pubsub-default allchannels\nuser a on nopass", users: []string{"a on nopass &* -@all"}},
		{text: "user default on nopass sanitize-payload ~* &* alldbs +@all"},
		{text: "requirepass p\nuser default on " + hash("p") + all, requirepass: "p"},
		{text: "requirepass hunter2\nuser default on " + hash("p") + all, users: []string{"default on " + hash("p") + all}},
		{text: `requirepass "\xe9"`, users: []string{"default on " + hash("\xe9") + all}},
		{text: "user default off", users: []string{"default off resetchannels -@all"}},
		{text: `user a on "~a\xc2\x85+@all"`, users: []string{"a off resetchannels -@all"}, manual: 1},
		{text: `user "a\xc2\x85" on`, manual: 1},
		{text: "aclfile users.acl", acl: "user a on nopass ~* &* db=2,1 +@all (&* resetdbs +ping) (&* alldbs +dbsize)",
			users: []string{"a on nopass ~* &* db=1,2 +@all (&* resetdbs -@all +ping) (&* alldbs -@all +dbsize)"}},
		{text: "user a on nopass db=1 alldbs" + all, users: []string{"a on nopass" + all}},
		{text: "user a on nopass db=x" + all, users: []string{"a off nopass" + all}, manual: 1},
		{text: "user a on >my hunter2" + all, users: []string{"a off " + hash("my") + all}, manual: 1},
		{text: "user a on nopass" + all + " #abc -flushall", users: []string{"a off nopass" + all + " -flushall"}, manual: 1},
		{text: "rename-command BGSAVE ''\nrename-command DEL ''\nrename-command KEYS ''", manual: 1, users: []string{"default on nopass" + all + " -del -keys"}},
		{text: "rename-command FLUSHALL \"\"\nrename-command Config hunter2\nrename-command TS.ADD ''\nrequirepass p\nuser a on nopass (~* +@all)", requirepass: "p", manual: 1,
			users: []string{"a on nopass resetchannels -@all -flushall -config (~* resetchannels +@all -flushall -config)", "default on" + all + " -flushall -config"}},
		{text: "requirepass p\nuser default on >p >q" + all, users: []string{"default on " + hash("p") + " " + hash("q") + all}},
	} {
		t.Run(c.text, func(t *testing.T) {
			tr, err := translateFile(write(t, c.text, map[string]string{"users.acl": c.acl}))
			if err != nil {
				t.Fatal(err)
			}
			config, out := load(t, tr)
			var users []string
			for _, u := range config.UserList() {
				users = append(users, u.Name+strings.TrimPrefix(u.Rules, "reset"))
			}
			if !slices.Equal(users, c.users) || config.RequirePass != c.requirepass || tr.Count(Manual) != c.manual || strings.Contains(out, "hunter2") {
				t.Errorf("want the users %q, requirepass %q and %d manual notes:\n%s", c.users, c.requirepass, c.manual, out)
			}
		})
	}
}

func TestCacheIsSuggested(t *testing.T) {
	const lru = "\nmaxmemory-policy allkeys-lru"
	for text, want := range map[string]string{ // maxmemory, its policy, memory.limit and durability with the suggestion
		"maxmemory 2gb":        "",
		"maxmemory 0" + lru:    "",
		"maxmemory 2gb" + lru:  "8gb allkeys-lru 2gb no",
		"maxmemory 1g" + lru:   "3812mb allkeys-lru 953mb no",
		"maxmemory 1k" + lru:   "128mb allkeys-lru 128mb no",
		"maxmemory 64tb" + lru: "65536gb allkeys-lru 65536gb no",
		"maxmemory 2gb\nappendonly yes\nmaxmemory-policy volatile-ttl": "8gb volatile-ttl 2gb everysec",
		"maxmemory 2gb\nappendonly yes\nappendfsync always" + lru:      "8gb allkeys-lru 2gb always",
	} {
		tr, err := translateFile(write(t, text, nil))
		if err != nil {
			t.Fatal(err)
		}
		before, yaml := load(t, tr)
		settings, rest, found := strings.Cut(yaml, "# Suggested for a cache")
		if found != (want != "") || before.AsCache != 0 {
			t.Errorf("%q becomes:\n%s", text, yaml)
		}
		if !found {
			continue
		}
		// Follow the advice.
		lines, _, _ := strings.Cut(strings.Split(rest, "\n#\n")[2], "\n\n")
		edited := strings.Replace(settings, "\nmaxmemory:", "\n# maxmemory:", 1) + strings.ReplaceAll(lines, "# ", "")
		l, err := conf.Load(nil, write(t, edited, nil), nil)
		got := fmt.Sprintf("%s %s %s %s", conf.FormatSize(l.MaxMemory), l.MaxMemoryPolicy, conf.FormatSize(l.MemoryLimit), l.Durability)
		if err != nil || got != want {
			t.Errorf("%q: got %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestIncludesAreReadInPlace(t *testing.T) {
	tr, err := translateFile(write(t, "timeout 1\ninclude conf.d/*.conf\ninclude none/*\ninclude common\nmaxclients 9", map[string]string{
		"conf.d/b.conf": "timeout 3\ninclude deeper", "conf.d/a.conf": "\ntimeout 2", "conf.d/.c.conf": "timeout 4",
		"conf.d/deeper": "include common", "common": "maxclients 8",
	}))
	if err != nil {
		t.Fatal(err)
	}
	var got string
	for _, n := range tr.Notes {
		got += fmt.Sprintf("%s %c, ", n.Place, n.Outcome[0])
	}
	const want = "redis.conf:1 n, redis.conf:2 t, conf.d/a.conf:2 n, conf.d/b.conf:1 t, conf.d/b.conf:2 t, conf.d/deeper:1 t, common:1 n, " +
		"redis.conf:3 m, redis.conf:4 t, common:1 n, redis.conf:5 t, "
	if config, _ := load(t, tr); got != want || config.MaxClients != 9 || config.IdleTimeout.Seconds() != 3 {
		t.Errorf("got %s\nwant %s\nvalues %v", got, want, tr.Values)
	}
}

func TestEncodings(t *testing.T) {
	const text = "requirepass \"é\"\n# ü\ntimeout 5\n"
	wide := func(order binary.AppendByteOrder, text string) string {
		var b []byte
		for _, unit := range utf16.Encode([]rune(text)) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
	for name, variant := range map[string]string{
		"BOM and CRLF":       "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"),
		"CR":                 strings.ReplaceAll(text, "\n", "\r"),
		"UTF-16LE":           wide(binary.LittleEndian, "\ufeff"+text),
		"UTF-16BE":           wide(binary.BigEndian, "\ufeff"+text),
		"comment in Latin-1": strings.ReplaceAll(text, "ü", "\xfc"),
		"concatenated":       strings.ReplaceAll(text, "timeout", "\ufefftimeout") + "\x1a",
	} {
		tr, err := translateFile(write(t, variant, nil))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if config, _ := load(t, tr); config.RequirePass != "é" || len(tr.Notes) != 2 || tr.Notes[1].Place != "redis.conf:3" {
			t.Errorf("%s: %+v", name, tr)
		}
	}
}

func TestMistakesNameTheirLine(t *testing.T) {
	others := map[string]string{"loop": "\ninclude redis.conf", "bad.acl": "user a\nhunter2", "a.acl": "user a on"}
	for text, want := range map[string]string{
		"port 26379\nSENTINEL monitor m 10.0.0.1 6379 2": "redis.conf:2: this file configures Sentinel",
		"# nothing":                           "has no directive",
		"include loop":                        "redis.conf:1: include: loop:2: include: ",
		"include missing":                     "redis.conf:1: include: missing does not exist",
		"aclfile missing":                     "redis.conf:1: aclfile: missing does not exist",
		"aclfile bad.acl":                     "bad.acl:2: expected",
		"user a\naclfile a.acl":               "a.acl:1: the user a is defined at redis.conf:1 too",
		"requirepass \"hunter2":               "redis.conf:1: a quote",
		"requirepass my hunter2":              "redis.conf:1: requirepass takes one value",
		"requirepass":                         "redis.conf:1: requirepass has no value",
		"requirepass: hunter2":                "redis.conf:1: expected a line of a redis.conf",
		"requirepass = hunter2":               `without "="`,
		"REDIS0010\xfa\x09\x00":               "not text",
		"hello world":                         "no line has a directive",
		"port 70000":                          "redis.conf:1: port",
		"tls-port 6380":                       "redis.conf:1: tls-port needs",
		"rename-command flushall":             "redis.conf:1: rename-command takes",
		"client-output-buffer-limit normal 0": "takes a class",
	} {
		if _, err := translateFile(write(t, text, others)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want %q without a password", text, err, want)
		}
	}
}

// TestStockFiles reads the files of the installed packages.
func TestStockFiles(t *testing.T) {
	paths := []string{"/etc/redis/redis.conf", "/etc/valkey/valkey.conf"}
	for _, variable := range []string{"REDIS_8", "VALKEY"} {
		if program := os.Getenv(variable); program != "" {
			paths = append(paths, filepath.Join(program, "../../etc/redis.conf"), filepath.Join(program, "../../etc/valkey.conf"))
		}
	}
	for _, path := range paths {
		t.Run(path, func(t *testing.T) {
			_, err := os.ReadFile(path)
			if errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrPermission) {
				t.Skip(err)
			}
			tr, err := translateFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if _, out := load(t, tr); tr.Count(Unknown) > 0 || len(tr.Notes) < 50 {
				t.Errorf("directives are unknown or missing:\n%s", out)
			}
		})
	}
}

func FuzzTranslationIsAccepted(f *testing.F) {
	f.Add("bind 10.0.0.1 -::1\nport 0\ntls-port 7\n" + certificates)
	f.Add("user a on >b (~c +get)\nrename-command get \"\"\nrequirepass \"\\x00\"")
	f.Add("dir 'x y'\nmaxmemory 1k\nclient-output-buffer-limit normal 1gb 1 1\nnotify-keyspace-events KEA")
	f.Fuzz(func(t *testing.T, text string) {
		var r reader
		for i, line := range strings.Split(text, "\n") {
			if words, _ := resp.SplitWords([]byte(cutComment(line))); len(words) > 0 && strings.EqualFold(string(words[0]), "include") {
				return // it would open the files of this machine
			}
			if r.line(line, fmt.Sprint("f:", i), "") != nil {
				return
			}
		}
		if tr, err := Translate(r.directives); err == nil {
			load(t, tr)
		}
	})
}

func TestNoClusterCommandsIsOnlySuggested(t *testing.T) {
	for text, want := range map[string]bool{"port 6380": true, "cluster-enabled yes": false} {
		tr, err := translateFile(write(t, text, nil))
		if err != nil {
			t.Fatal(err)
		}
		cfg, yaml := load(t, tr)
		if !cfg.ClusterCommands || strings.Contains(yaml, "\n# cluster.commands: false\n") != want {
			t.Errorf("%q becomes:\n%s", text, yaml)
		}
	}
}
