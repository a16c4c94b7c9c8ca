package node

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server/acl"
)

// configuredNode is the settings and users of a node with a file and a disk.
type configuredNode struct {
	file      string
	disk      map[string][]byte
	diskFull  atomic.Bool // the publisher's goroutine reads it
	settings  *settings
	users     *acl.Users
	publisher editPublisher
	loaded    conf.Loaded
	restarted bool
}

func (n *configuredNode) start(t *testing.T, env []string) (err error) {
	n.restarted = false
	file := n.file
	if slices.Contains(env, "NO_FILE=1") {
		file = ""
	}
	n.loaded, err = conf.Load(nil, file, env)
	return errors.Join(err, n.open(t))
}

func (n *configuredNode) open(t *testing.T) error {
	n.publisher.close()
	save := func(name string, state []byte) error {
		if n.diskFull.Load() {
			return errors.New("no space")
		}
		n.disk[name] = state
		return nil
	}
	records := catalog.New(catalog.Options{Save: func(stored []byte) error { return save(catalogState, stored) }})
	l := n.loaded
	own, badUsers := usersOf(l.Config)
	err := errors.Join(badUsers, records.Load(n.disk[catalogState]))
	n.settings = newSettings(l.Config, settingsOptions{
		log: slog.New(slog.DiscardHandler), level: new(slog.LevelVar), records: records, ring: new(members), source: l.Source, restarted: n.restarted,
	})
	err = errors.Join(err, n.settings.trackEdits(1, returns, func(name string) ([]byte, error) { return n.disk[name], nil }, save))
	n.publisher.start(t.Context(), n.settings)
	n.users = acl.NewUsers(acl.Options{Own: own, RequirePass: l.RequirePass, Catalog: records, Shared: n.settings.logins.configured})
	return err
}

// step runs one step of a story.
func (n *configuredNode) step(t *testing.T, verb, rest string) (err error) {
	words, holds := strings.Fields(rest), true
	switch verb {
	case "file":
		err = os.WriteFile(n.file, []byte(rest), 0o600)
	case "start":
		err = n.start(t, words)
	case "set":
		name, value, _ := strings.Cut(rest, " ")
		err = n.settings.Set(pairs(name, value))
	case "unset":
		err = n.settings.Unset(words)
	case "rewrite":
		err = n.settings.Rewrite()
	case "setuser":
		err = n.users.Set(words[0], bytes.Fields([]byte(rest))[1:], acl.Defaults{})
	case "deluser":
		_, err = n.users.Remove(words)
	case "upgrade":
		delete(n.disk, configState)
		delete(n.disk, loginsState)
	case "as-0.8":
		n.disk[configState] = bytes.ReplaceAll(n.disk[configState], []byte(" "+entryPart), []byte(" unknown"))
	case "restore": // the node starts again with the settings of its process
		n.restarted = true
		err = n.open(t)
	case "fail":
		n.diskFull.Store(true)
	case "recover":
		n.diskFull.Store(false)
		n.publisher.running.Wait()
	case "accepts", "refuses":
		holds = new(acl.Login).Authenticate(n.users, []byte(words[0]), []byte(words[1])) == (verb == "accepts")
	case "shows":
		holds = strings.Contains(item(t, n.settings, words[0]), words[1])
	case "may":
		holds = strings.Contains(n.users.Get(words[0]).Describe(), words[1])
	case "wipe":
		clear(n.disk)
	case "written", "unwritten":
		var content []byte
		content, err = os.ReadFile(n.file)
		holds = strings.Contains(string(content), rest) == (verb == "written")
	default:
		holds = false
	}
	if !holds {
		return errors.New("that is not so")
	}
	return err
}

func TestCommandsDoNotWaitForAHangingFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &configuredNode{file: filepath.Join(t.TempDir(), "rondo.yml"), disk: map[string][]byte{}}
		if err := errors.Join(n.step(t, "file", "maxmemory: 1gb"), n.start(t, nil), n.step(t, "file", "maxmemory: 2gb")); err != nil {
			t.Fatal(err)
		}
		mounted, source := make(chan struct{}), n.settings.edits.source
		defer close(mounted)
		n.settings.edits.source = func(name string) string { <-mounted; return source(name) } // a part of each read of the file
		began := time.Now()
		for _, value := range []string{"7", "8", "9"} {
			if err := errors.Join(n.step(t, "set", "maxmemory-samples "+value), n.step(t, "shows", "maxmemory-samples "+value)); err != nil {
				t.Fatal(err)
			}
		}
		if waited := time.Since(began); waited < rereadPatience || waited >= 2*rereadPatience {
			t.Errorf("the commands waited %v, want one wait", waited)
		}
	})
}

func TestLaterOfConfigurationAndCommandWins(t *testing.T) {
	const (
		password = "file requirepass: a; start; set requirepass b; "
		user     = "file users: [{name: app, password: a, rules: +get}]; start; "
		newRules = "file users: [{name: app, password: a, rules: +set}]; "
		newPass  = "file users: [{name: app, password: c, rules: +get}]; "
		noUser   = "file maxmemory: 1gb; "
		recovery = "start RONDO_RECOVER_ACCESS=yes RONDO_REQUIREPASS=t; "
		// The file is from config import of release 0.8. The hash is that of the password a.
		imported = "users: [{name: default, rules: 'reset on #ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb ~* +@all'}]\nrequirepass: "
	)
	for name, story := range map[string]string{
		"no edit":                         password + "start; start; accepts default b; refuses default a",
		"edit":                            password + "file requirepass: c; start; accepts default c; refuses default b; set requirepass d; start; accepts default d",
		"variable":                        password + "start RONDO_REQUIREPASS=c; accepts default c; refuses default b",
		"command after edit":              password + "file requirepass: c; set requirepass d; start; accepts default d; refuses default c",
		"covered edit":                    "file requirepass: x; start RONDO_REQUIREPASS=a; set requirepass b; start RONDO_REQUIREPASS=a; accepts default b",
		"lost file":                       password + "file; start; refuses default a; file requirepass: a; start; refuses default a",
		"upgrade":                         password + "upgrade; start; accepts default b",
		"recovery":                        password + "start RONDO_RECOVER_ACCESS=yes RONDO_REQUIREPASS=c; start; accepts default b",
		"later attempt":                   password + "file requirepass: c; fail; start; start; recover; accepts default c",
		"rewrite":                         password + "rewrite; written requirepass: b; file requirepass: a; start; accepts default a; refuses default b",
		"rewrite is no edit":              password + "rewrite; setuser default >c <b; start; refuses default b; accepts default c",
		"rewrite of an unknown password":  "file requirepass: leaked; start; set requirepass b; start; rewrite; unwritten leaked; wipe; start; accepts default b; refuses default leaked",
		"hash of a rewrite is no edit":    password + "start; rewrite; set requirepass c; start; accepts default c; refuses default b",
		"password after a hash":           password + "start; rewrite; set requirepass c; rewrite; written requirepass: c; wipe; start; accepts default c; refuses default b",
		"rewrite of a covered password":   "file requirepass: leaked; start RONDO_REQUIREPASS=hidden; rewrite; unwritten leaked; unwritten hidden",
		"unset after a rewrite":           password + "rewrite; start; unset requirepass; accepts default b; refuses default a",
		"rewrite of a user":               user + "setuser app >b <a (~x +set) level=ONE; rewrite; start; accepts app b; wipe; start; accepts app b; refuses app a; may app +set",
		"rewrite of a deleted user":       user + "deluser app; rewrite; unwritten app; wipe; start; refuses app a",
		"rewrite of users in a text":      "file users: '[{name: app, password: a}, {name: kept, password: k}]'; start; deluser app; rewrite; wipe; start; refuses app a; accepts kept k",
		"rewrite before a new user":       "file; start; " + newPass + "rewrite; start; accepts app c",
		"rewrite in a recovery":           "file; start; " + newPass + recovery + "rewrite; start; accepts app c",
		"rewrite in a first recovery":     "file requirepass: a; " + recovery + "rewrite; start; refuses default x; accepts default a",
		"rewrite of an unchanged user":    user + "setuser app >b; rewrite; written password: a",
		"password of the file":            "file requirepass: a; start; file requirepass: c; start; accepts default c; refuses default a",
		"password of the file, full disk": "file requirepass: a; start; file requirepass: c; fail; start; refuses default a; recover; accepts default c",
		"removed password":                "file requirepass: a; start; file; start; accepts default x; file requirepass: a; start; refuses default x; accepts default a",
		"rewrite after unset":             "file maxmemory: 1gb; start; set maxmemory 2gb; rewrite; written 2gb; unset maxmemory; rewrite; written 1gb",
		"setting":                         "file; start; set maxmemory-samples 7; file maxmemory-samples: 5; start; shows maxmemory-samples 5",
		"new size of a cache":             "file as-cache: 1gb; start; file as-cache: 2gb; start; shows maxmemory 2147483648",
		"command, then cache":             "file; start; set maxmemory-policy allkeys-lfu; start RONDO_AS_CACHE=1gb; shows maxmemory-policy lfu",
		"command over a cache":            "file as-cache: 1gb; start; set maxmemory 777; file as-cache: 2gb; start; shows maxmemory 777; unset maxmemory; shows maxmemory 2147483648",
		"rewrite of a cache":              "file as-cache: 1gb; start; set maxmemory 777; rewrite; written as-cache: 1gb; written 777; file maxmemory: 888; start; shows maxmemory 888",
		"unsafe keyspaces":                "file; start; set keyspaces [{prefix: a, conflict: siblings}]; file keyspaces: []; start; shows keyspaces siblings",
		"rules of a user":                 user + "setuser app >b <a; " + newRules + "start; may app +set; accepts app b; refuses app a",
		"password of a user":              user + newPass + "setuser app +del; start; may app +del; accepts app c; refuses app a",
		"rate of a user":                  user + "setuser app +del; file users: [{name: app, password: a, rules: +get rate=5}]; start; may app +del; may app rate=5",
		"rate of a command":               user + "setuser app rate=7; " + newRules + "start; may app +set; may app rate=7",
		"user who is off":                 user + "setuser app off; " + newPass + "start; refuses app c",
		"deleted user":                    user + "deluser app; " + newRules + "start; refuses app a; " + newPass + "start; accepts app c",
		"removed user":                    user + "setuser app -get; " + noUser + "start; refuses app a; start; refuses app a; " + newPass + "start; accepts app c",
		"rules after a removal":           user + noUser + "setuser app +del; start; refuses app a",
		"password after a removal":        user + noUser + "setuser app >b <a; start; accepts app b",
		"user after a removal":            user + noUser + "start; setuser app on >b; start; accepts app b",
		"removal of a returned user":      user + "deluser app; " + newPass + "start; " + noUser + "start; refuses app c",
		"removal that 0.8 ignored":        user + "setuser app +del; as-0.8; " + noUser + "start; refuses app a",
		"namesake from 0.8":               user + "deluser app; setuser app on >b; as-0.8; " + noUser + "start; start; accepts app b",
		"removal during a recovery":       user + "setuser app +del; " + noUser + "start RONDO_RECOVER_ACCESS=yes; start; refuses app a",
		"start without the file":          user + "setuser app >b <a; start NO_FILE=1 RONDO_REQUIREPASS=x; accepts app b; start; accepts app b; refuses app a",
		"entry that returns":              user + "setuser app >b <a; " + noUser + "start; " + user + "refuses app a; refuses app b",
		"second removal":                  user + noUser + "start; " + user + "setuser app +del; " + noUser + "start; refuses app a",
		"restore after a rewrite":         password + "rewrite; restore; accepts default b; refuses default a; start; accepts default b",
		"restore after a deletion":        user + newPass + "deluser app; setuser app on >d; restore; refuses app a; accepts app d",
		"restore before an edit counts":   password + "file requirepass: c; restore; start; accepts default c",
		"imported password":               "file " + imported + "a; start; accepts default a; file " + imported + "b; start; accepts default b; refuses default a",
		"imported password in a record":   "file " + imported + "b; start; setuser default >a >c; start; accepts default c; refuses default a",
		"return to an imported password":  "file " + imported + "b; start; set requirepass a; start; accepts default a; refuses default b",
		"entry of the default":            "file; start; setuser default off; file users: [{name: default, level: ONE}]; start; may default ONE; refuses default a",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &configuredNode{file: filepath.Join(t.TempDir(), "rondo.yml"), disk: map[string][]byte{}}
				defer n.publisher.close()
				for i, step := range strings.Split(story, "; ") {
					verb, rest, _ := strings.Cut(step, " ")
					err := n.step(t, verb, rest)
					if err != nil {
						t.Fatalf("step %d, %s: %v", i+1, step, err)
					}
				}
			})
		})
	}
}
