//go:build blackbox

package migrate

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testcert"
)

// story is an import into a standalone node that a test starts and stops.
type story struct {
	t              *testing.T
	source, target *site
	url            string // of the source
	state, log     string
	importer       *proc.Process
}

func newStory(t *testing.T, source *site) *story {
	target := newSite(t, harness.StartRondo(t, harness.Options{}).Clients)
	return &story{t: t, source: source, target: target, url: source.url(), state: t.TempDir()}
}

func startSource(t *testing.T, args ...string) *site {
	return newSite(t, harness.StartRedis(t, append([]string{"--repl-diskless-sync-delay", "0"}, args...)...).Addr)
}

func (s *story) start(flags ...string) {
	s.log = filepath.Join(s.t.TempDir(), "import.log")
	importer, err := proc.Start(rondo(append([]string{"import", s.url, "--to", s.target.url(), "--state", s.state}, flags...)...), proc.Options{Log: s.log})
	must(s.t, err)
	s.t.Cleanup(importer.Kill)
	s.importer = importer
}

func (s *story) output() string { return proc.Tail(s.log, 100) }

// awaitOutput waits until the importer has printed a text.
func (s *story) awaitOutput(text string) {
	s.t.Helper()
	await(s.t, text, func() bool { return s.importer.Exited() || strings.Contains(s.output(), text) })
	if !strings.Contains(s.output(), text) {
		s.t.Fatalf("the importer ended without %q:\n%s", text, s.output())
	}
}

func (s *story) follow(flags ...string) {
	s.t.Helper()
	s.start(flags...)
	s.awaitOutput("following:")
}

// ends waits for the importer to end with a text.
func (s *story) ends(success bool, text string) {
	s.t.Helper()
	await(s.t, "the importer to exit", s.importer.Exited)
	if (s.importer.Wait() == nil) != success || !strings.Contains(s.output(), text) {
		s.t.Fatalf("the importer ended with %s, want %q:\n%s", s.importer.Status(), text, s.output())
	}
}

func (s *story) finish() {
	s.t.Helper()
	must(s.t, s.importer.Signal(os.Interrupt))
	s.ends(true, "The import is complete")
}

// expect runs a command on the target.
func (s *story) expect(db int, command, want string) {
	s.t.Helper()
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	if got := fmt.Sprint(s.target.client(0, db).Do(s.t.Context(), args...).Val()); got != want {
		s.t.Errorf("%s in database %d of the target: %s, want %s\n%s", command, db, got, want, s.output())
	}
}

func (s *story) snapshots() string {
	return s.source.client(0, 0).InfoMap(s.t.Context(), "stats").Item("Stats", "sync_full")
}

func TestKeysThatWereRenewedSurviveALateReplay(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t))
	s.source.do(0, "k", "SET K 1") // an import into an empty target would begin anew
	s.follow()
	s.finish()
	// One script makes all changes before any of its TTLs ends.
	must(t, s.source.client(0, 2).Eval(t.Context(), `
		for _, key in ipairs{'renewed', 'persisted', 'renamed', 'lapsed'} do
			redis.call('SET', key, 'v', 'PX', 100)
			redis.call('APPEND', key, 'x')
		end
		redis.call('PEXPIRE', 'renewed', 3600000)
		redis.call('PERSIST', 'persisted')
		redis.call('RENAME', 'renamed', 'new')
		redis.call('PERSIST', 'new')
		redis.call('SADD', 'brief', 'a')
		redis.call('PEXPIRE', 'brief', 100)
		redis.call('SUNIONSTORE', 'union', 'brief')
		return 1`, nil).Err())
	await(t, "the TTLs to end", func() bool { return s.source.client(0, 2).Exists(t.Context(), "lapsed", "brief").Val() == 0 })
	s.start("--once", "--no-compare", "--overwrite")
	s.ends(true, "Resuming")
	s.expect(2, "MGET renewed persisted new lapsed", "[vx vx vx <nil>]")
	s.expect(2, "SMEMBERS union", "[a]")
	s.expect(2, "PEXPIRETIME renewed", fmt.Sprint(s.source.client(0, 2).Do(t.Context(), "PEXPIRETIME", "renewed").Val()))
	if n := s.snapshots(); n != "1" {
		t.Errorf("the source made %s snapshots", n)
	}
}

func TestCommandsThatMayHaveRunAreNotSentAgain(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t))
	s.follow()
	s.source.do(0, "n", "INCR K")
	await(t, "the first INCR", func() bool { return s.target.client(0, 0).Get(t.Context(), "n").Val() == "1" })
	checkpoint := filepath.Join(s.state, "shard-1", "checkpoint.json")
	saved, err := os.ReadFile(checkpoint)
	must(t, err)
	s.source.do(0, "n", "INCR K; RPUSH list a")
	await(t, "the RPUSH", func() bool { return s.target.client(0, 0).Exists(t.Context(), "list").Val() == 1 })
	s.importer.Kill()
	must(t, os.WriteFile(checkpoint, saved, 0o600)) // in case the importer has saved since
	s.start("--once")
	s.ends(true, "Resuming")
	s.expect(0, "GET n", "2")
	s.expect(0, "LRANGE list 0 -1", "[a]")
	if stats := s.target.client(0, 0).Info(t.Context(), "commandstats").Val(); !strings.Contains(stats, "cmdstat_incr:calls=2,") {
		t.Errorf("INCR did not run exactly twice:\n%s", stats)
	}
}

func TestChangesOfDatabasesAndFunctionsAreFollowed(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t))
	library := func(name string) string {
		return fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return 7 end)", name)
	}
	must(t, s.source.client(0, 0).FunctionLoad(t.Context(), library("old")).Err())
	s.source.do(1, "a", "SET K 1")
	s.follow()
	s.source.do(1, "a", "SWAPDB 1 5")
	s.awaitOutput("new snapshot")
	await(t, "the swapped key", func() bool { return s.target.client(0, 5).Exists(t.Context(), "a").Val() == 1 })
	s.source.do(5, "a", "INCR K; MOVE K 6; SET b 1; FLUSHDB; SET c 1; COPY c d DB 6; FUNCTION DELETE old")
	s.source.do(6, "a", "INCR K")
	must(t, s.source.client(0, 0).FunctionLoad(t.Context(), library("new")).Err())
	s.finish()
	s.expect(1, "DBSIZE", "0")
	s.expect(5, "KEYS *", "[c]")
	s.expect(6, "MGET a d", "[3 1]")
	s.expect(0, "FCALL new 0", "7")
	s.expect(0, "FCALL old 0", "<nil>")
}

// A translated redis.conf denies the commands of its rename-command lines.
func TestImportIntoAHardenedTarget(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t))
	s.source.do(0, "a", "SET K 1")
	s.source.do(2, "b", "SET K 1")
	s.target.do(3, "old", "SET K 1")
	s.target.do(0, "", "ACL SETUSER default -flushall -flushdb -keys -config -debug -shutdown -save -bgsave -rename")
	s.follow("--flush")
	s.source.do(2, "c", "FLUSHDB; SET K 2")
	s.finish()
	s.expect(0, "GET a", "1")
	s.expect(2, "MGET b c", "[<nil> 2]")
	s.expect(3, "DBSIZE", "0")
}

func TestTargetIsEmptiedOnlyWhenThatIsSafe(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t, "--repl-backlog-size", "16kb", "--enable-debug-command", "yes"))
	overrun := func() {
		for range 10 {
			must(t, s.source.client(0, 0).Set(t.Context(), "filler", strings.Repeat("x", 100_000), 0).Err())
		}
	}
	s.source.do(0, "gone", "SET K 1")
	s.target.do(0, "mine", "SET K 1")
	s.start()
	s.ends(false, "add --flush")
	s.expect(0, "KEYS *", "[mine]")

	s.follow("--flush")
	s.importer.Kill()
	s.source.do(0, "gone", "DEL K")
	overrun()
	s.follow()
	s.awaitOutput("backlog no longer has")
	s.expect(0, "KEYS *", "[filler]")

	// The source seems to be another server now.
	s.source.do(0, "", "DEBUG CHANGE-REPL-ID; CLIENT KILL TYPE replica")
	s.ends(false, "the target keeps its keys")
	s.follow("--flush")
	s.finish()

	s.target.do(0, "mine", "SET K 1")
	overrun()
	s.start("--overwrite")
	s.ends(false, "the target keeps its keys")
	s.start("--scan")
	s.ends(false, "add --flush")
	s.expect(0, "GET mine", "1")

	s.source, s.target, s.url = s.target, s.source, s.target.url()
	s.start("--flush")
	s.ends(false, "--to must name a Rondo")
}

func TestDifferenceFailsTheImportAndIsCopiedByTheNextRun(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t))
	s.source.do(0, "k", "SET K right")
	s.follow()
	s.target.do(0, "k", "SET K wrong")
	must(t, s.importer.Signal(os.Interrupt))
	s.ends(false, `db 0 "k"`)
	s.start("--until-idle", "100ms")
	s.ends(true, "The import is complete")
	s.expect(0, "GET k", "right")
}

// A replica passes on its master's stream, which does not begin with SELECT. This one also writes its snapshot to disk first.
func TestImportFromAReplicaWithTLSAndAUser(t *testing.T) {
	t.Parallel()
	master := startSource(t, "--repl-ping-replica-period", "1")
	cert, key, _ := testcert.SelfSigned(t)
	tlsPort := harness.ReservePort(t)
	host, port, _ := strings.Cut(master.addrs[0], ":")
	s := newStory(t, startSource(t, "--replicaof", host, port, "--repl-diskless-sync", "no",
		"--tls-port", fmt.Sprint(tlsPort), "--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no"))
	await(t, "the replica", func() bool {
		return strings.Contains(s.source.client(0, 0).Info(t.Context(), "replication").Val(), "master_link_status:up")
	})
	s.source.do(0, "", "ACL SETUSER importer on >secret ~* "+importRights)
	master.do(3, "k", "SET K 1; WAIT 1 0")
	s.url = fmt.Sprintf("rediss://importer@localhost:%d", tlsPort)
	s.start("--password", "secret")
	s.ends(false, "certificate")
	s.start("--password", "wrong", "--cacert", cert)
	s.ends(false, "WRONGPASS")
	s.follow("--password", "secret", "--cacert", cert)
	master.do(3, "k", "INCR K; EXPIRE K 1000; WAIT 1 0")
	s.finish()
	s.expect(3, "GET k", "2")
}

// importRights are those of docs/migrate.md.
const importRights = "+@read +@connection +@transaction +psync +replconf +info +role +time +cluster|slots +function|list"

func TestSourceThatForbidsReplicationIsScanned(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t, "--rename-command", "PSYNC", ""))
	s.source.do(0, "a", "SET K 1; SET b 1 EX 1000")
	s.start()
	s.ends(true, "is not a snapshot")
	s.source.do(0, "a", "DEL K; INCR b")
	s.start("--overwrite")
	s.ends(true, "The import is complete")
	s.expect(0, "MGET a b", "[<nil> 2]")
}

func TestFailoverOfTheSourceClusterIsFollowedAndReshardingIsRefused(t *testing.T) {
	if testing.Short() {
		t.Skip("no short form: make migrate runs it")
	}
	ctx := t.Context()
	s := newStory(t, startCluster(t, "--repl-diskless-sync-delay", "0"))
	id := func(of *site, master int) string { return of.client(master, 0).ClusterMyID(ctx).Val() }
	standby := startSource(t, "--cluster-enabled", "yes")
	host, port, _ := strings.Cut(s.source.addrs[0], ":")
	must(t, standby.client(0, 0).ClusterMeet(ctx, host, port).Err())
	await(t, "the replica", func() bool { return standby.client(0, 0).ClusterReplicate(ctx, id(s.source, 0)).Err() == nil })
	const key = "b" // of the first master
	s.source.do(0, key, "INCR K")
	s.follow()
	for master := range s.source.addrs {
		await(t, "gossip", func() bool { return strings.Contains(s.source.client(master, 0).ClusterNodes(ctx).Val(), "slave") })
	}
	await(t, "the replica's copy", func() bool { return standby.client(0, 0).DBSize(ctx).Val() == 1 })
	must(t, standby.client(0, 0).Do(ctx, "CLUSTER", "FAILOVER", "TAKEOVER").Err())
	await(t, "the failover", func() bool { return standby.client(0, 0).Incr(ctx, key).Err() == nil })
	s.awaitOutput("failed over")
	must(t, standby.client(0, 0).Incr(ctx, key).Err())
	await(t, "the writes of the new master", func() bool { return s.target.client(0, 0).Get(ctx, key).Val() == "3" })
	if strings.Contains(s.output(), "new snapshot") {
		t.Errorf("the import did not resume:\n%s", s.output())
	}
	for master := 2; master > 0; master-- {
		must(t, s.source.client(master, 0).Do(ctx, "CLUSTER", "SETSLOT", 6000, "NODE", id(s.source, 2)).Err())
	}
	must(t, s.source.client(2, 0).Do(ctx, "CLUSTER", "BUMPEPOCH").Err())
	s.ends(false, "slots have moved")
}
