package client_test

import (
	"encoding/json"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/actionlog"
	"github.com/rondokv/rondo/test/servertest"
)

// actions keeps the lines of the action log, as "user action outcome details error".
type actions struct {
	level slog.LevelVar
	mu    sync.Mutex
	lines []string
}

func (a *actions) option(o *server.Options) {
	o.Logger = slog.New(slog.NewJSONHandler(a, &slog.HandlerOptions{Level: &a.level}))
}

func (a *actions) Write(line []byte) (int, error) {
	var e struct{ Msg, User, Client, Action, Outcome, Details, Error string }
	err := json.Unmarshal(line, &e)
	a.mu.Lock()
	defer a.mu.Unlock()
	if e.Msg == actionlog.Message && e.Client != "" {
		a.lines = append(a.lines, strings.Join(strings.Fields(strings.Join([]string{e.User, e.Action, e.Outcome, e.Details, e.Error}, " ")), " "))
	}
	return len(line), err
}

// take returns the lines since the last call.
func (a *actions) take() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	text := strings.Join(a.lines, "; ")
	a.lines = nil
	return text
}

// actionStory has commands, separated by "; ", and the lines that they write. The words of a command are separated by spaces.
var actionStory = [][2]string{
	{"SET k v; GET k; ACL LIST; SCRIPT LOAD return(1); DBSIZE", ""},
	{"FLUSHALL; SELECT 3; AT ALL FLUSHDB; SELECT 0", "default flushall ok; default flushdb ok database 3"},
	{"FLUSHALL hunter2", "default flushall failed ERR"},
	{"MULTI; FLUSHALL; EXEC", "default flushall ok"},
	{"MULTI; SET k v; SELECT 2; FLUSHDB; SELECT 0; EXEC", "default flushdb ok database 2"},
	{"MULTI; FLUSHALL; DISCARD; WATCH k; SET k w; MULTI; FLUSHALL; EXEC", ""},
	{"EVAL redis.call('flushall')redis.call('flushall') 0", "default flushall ok in a script"},
	{"EVAL redis.call('flushdb') 1 k", "default flushdb ok in a script"},
	{"EVAL redis.pcall('flushdb','hunter2') 0", "default flushdb failed in a script"},
	{"EVAL redis.call('flushdb')error('hunter2') 1 k", "default flushdb unknown in a script"},
	{"ACL SETUSER ann on >hunter2 #" + strings.Repeat("0a", 32) + " ~* +@all -flushall",
		"default acl|setuser ok ann on >(redacted) #(redacted) ~* +@all -flushall"},
	{"ACL SETUSER ann hunter2; CONFIG SET hunter2 requirepass", "default acl|setuser failed ERR; default config|set failed ERR"},
	{"CONFIG SET appendonly yes", "default config|set ok appendonly yes"},
	{"FUNCTION LOAD #!lua\tname=lib\nredis.register_function('f',function()return'hunter2'end); FUNCTION DELETE lib",
		"default function|load ok lib; default function|delete ok lib"},
	{"AUTH ann wrong; HELLO 2 AUTH hunter2 ann", "ann login denied; login denied"},
	{"MULTI; EVAL redis.call('flushdb') 1 k; AUTH ann hunter2; EXEC", "default flushdb ok in a script"},
	{"FLUSHALL; EVAL redis.pcall('flushall') 1 k", "ann flushall denied; ann flushall denied in a script"},
	{"SYNC; CLIENT PAUSE 0", "ann sync failed ERR; ann client|pause ok 0"},
	{"ACL DELUSER ann", "ann acl|deluser ok ann"},
}

func TestActionLog(t *testing.T) {
	for name, dial := range map[string]func(*testing.T, *actions) *servertest.Client{
		"standalone": func(t *testing.T, a *actions) *servertest.Client {
			return servertest.NewServer(t, a.option).DialForward()
		},
		"cluster": func(t *testing.T, a *actions) *servertest.Client {
			return servertest.NewCluster(t, 3, 3, a.option).Settled().Dial(0)
		},
	} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			log := new(actions)
			c := dial(t, log)
			for _, step := range actionStory {
				var replies []string
				for command := range strings.SplitSeq(step[0], "; ") {
					replies = append(replies, servertest.Show(c.Do(strings.Split(command, " ")...)))
				}
				if got := log.take(); got != step[1] {
					t.Errorf("%s\nlogs %q\nwant %q\nreplies: %q", step[0], got, step[1], replies)
				}
			}
		})
	}
}

func TestFlushThatFailsMayHaveDeletedKeys(t *testing.T) {
	servertest.RunVirtual(t, "one of three nodes is down", func(t *testing.T) {
		log := new(actions)
		w := servertest.NewCluster(t, 3, 2, log.option).Settled()
		w.Kill(2, 2)
		reply := w.Dial(0).Do("FLUSHDB")
		if got := log.take(); !reply.IsError() || !strings.HasPrefix(got, "default flushdb unknown database 0") {
			t.Errorf("%s logs %q", servertest.Show(reply), got)
		}
	})
}

// quieting is a table with the one setting log.level, which CONFIG SET turns to warn.
type quieting struct {
	server.ConfigTable
	level *slog.LevelVar
}

func (quieting) Items() []server.ConfigItem {
	return []server.ConfigItem{{Name: "log.level"}, {Name: "requirepass"}}
}
func (quieting) Watch(func(server.Settings)) {}

func (q quieting) Set([]server.ConfigItem) error {
	q.level.Set(slog.LevelWarn)
	return nil
}

func TestActionLogHasTheCommandThatEndsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := new(actions)
		c := servertest.NewServer(t, log.option, func(o *server.Options) { o.Config = quieting{level: &log.level} }).DialForward()
		c.Do("CONFIG", "SET", "log.level", "warn", "requirepass", "hunter2")
		c.Do("FLUSHALL")
		if got := log.take(); got != "default config|set ok log.level warn requirepass (redacted)" {
			t.Error(got)
		}
	})
}
