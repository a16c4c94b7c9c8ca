//go:build blackbox

package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/test/harness"
)

const (
	holdFlag     = "--upgrade.finish=manual"
	acceptFlag   = "--upgrade.accept=0.10"
	isUnfinished = "The upgrade is unfinished"
	wasFinished  = "already finished"
)

// startHeld starts a stopped node with this build, and holds its upgrade.
func startHeld(n *harness.Node) {
	n.Options.Flags = append(slices.Clone(n.Options.Flags), holdFlag)
	n.Upgrade()
}

// startOld starts a stopped node with release 0.8, as the guide's way back says.
func startOld(t *testing.T, n *harness.Node) {
	n.Options.Flags = slices.DeleteFunc(slices.Clone(n.Options.Flags), func(flag string) bool { return flag == holdFlag })
	n.SetBinary(harness.LastRelease(t))
	n.Start()
}

// wantOutput runs a command of rondo at a node, and expects texts in its output or its error. It returns the command's error.
func wantOutput(t *testing.T, n *harness.Node, command string, texts ...string) error {
	t.Helper()
	out, err := n.Run(strings.Fields(command)...)
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(string(out), err), text) {
			t.Fatalf("rondo %s does not say %q: %v\n%s", command, text, err, out)
		}
	}
	return err
}

// wantXNACK expects a text in the reply to a command that waits for the finish.
func wantXNACK(t *testing.T, n *harness.Node, text string) {
	t.Helper()
	wantReply(t, n, "+OK", "XGROUP", "CREATE", "jobs", "workers", "0", "MKSTREAM")
	wantReply(t, n, text, "XNACK", "jobs", "workers", "FAIL", "IDS", "1", "1-1")
	wantReply(t, n, ":1", "DEL", "jobs")
}

func wantHeld(t *testing.T, n *harness.Node) {
	t.Helper()
	harness.Must(t, wantOutput(t, n, "status --check", isUnfinished, "XNACK", "rondo admin ring finish-upgrade"))
	wantXNACK(t, n, "refused until")
}

func wantFinished(t *testing.T, n *harness.Node) {
	t.Helper()
	if out, err := n.Run("status", "--check"); err != nil || strings.Contains(string(out), isUnfinished) {
		t.Errorf("the status after the finish: %v\n%s", err, out)
	}
	wantXNACK(t, n, ":0")
	harness.Must(t, wantOutput(t, n, "admin ring finish-upgrade", wasFinished))
}

// Three nodes under load run this build, go back to 0.8, and are upgraded again. An operator then finishes the upgrade.
func TestHeldUpgrade(t *testing.T) {
	skipIfShort(t)
	repository := filepath.Join(t.TempDir(), "repository")
	ring, old := startLastRelease(t, 3, "--backup.to", repository), harness.LastRelease(t)
	first, second, third := ring.Nodes[0], ring.Nodes[1], ring.Nodes[2]
	l := startLoad(t, ring)
	backups := phaseBackups{load: l, ring: ring, repository: repository}
	phase := func(name string) {
		l.runPhase()
		l.checkLinearWorks()
		backups.take(name)
	}
	restart := func(n *harness.Node, end func(), start func(*harness.Node)) {
		l.restart(ring, func() {
			end()
			l.awaitSteps(1)
			start(n)
		})
	}
	phase("before")

	restart(first, first.Stop, startHeld)
	phase("mixed")
	if err := runTool(t, first.Options.Binary, "admin", "ring", "finish-upgrade", "--addr", second.Admin); !strings.Contains(fmt.Sprint(err), "this release") {
		t.Errorf("a node of 0.8 refuses the finish with: %v", err)
	}
	if wantOutput(t, first, "admin ring finish-upgrade", "run 0.8") == nil {
		t.Fatal("the upgrade was finished beside members of 0.8")
	}
	restart(second, second.Stop, startHeld)
	restart(third, third.Stop, startHeld)
	l.checkFeed(ring)
	l.checkFlush(ring)
	wantReply(t, first, "+OK", "ACL", "SETUSER", "app", "on", ">secret", "+@all", "~*", "rate=1000")
	wantReply(t, first, "+OK", "CONFIG", "SET", "backup.keep", "2w") // 0.8 knows no weeks
	phase("held")
	for _, n := range ring.Nodes {
		wantHeld(t, n)
	}

	for i, end := range []func(){first.Stop, second.Kill, third.Stop} { // after a kill, 0.8 must replay the log of this build
		restart(ring.Nodes[i], end, func(n *harness.Node) { startOld(t, n) })
		wantReply(t, ring.Nodes[i], "+OK", "AUTH", "app", "secret")
		wantReply(t, ring.Nodes[i], "336h", "CONFIG", "GET", "backup.keep")
	}
	l.checkFeed(ring)
	phase("back")

	// The nodes remember the hold, and no node finishes while a member is down.
	restart(first, first.Stop, startHeld)
	l.upgrade(ring, second, 1)
	l.upgrade(ring, third, 1)
	l.restart(ring, func() {
		first.Stop()
		ring.Until("the stopped node is down", func() bool {
			out, _ := second.Run("status") // its exit code does not matter
			return strings.Contains(string(out), "which is down")
		})
		if wantOutput(t, second, "admin ring finish-upgrade", "which is down") == nil {
			t.Fatal("the upgrade was finished without a member")
		}
		first.Start()
	})
	wantReply(t, third, "rate=1000", "ACL", "LIST")
	phase("again")
	checkSwitch(t, ring, false)

	ring.AdminAt(second, "ring", "finish-upgrade") // no command of the load may fail here
	for _, n := range ring.Nodes {
		wantFinished(t, n)
	}
	l.checkFeed(ring)
	phase("finished")
	l.stop()
	t.Logf("%d steps, %d failed during restarts", l.succeeded.Load(), l.excused.Load())
	for _, c := range l.clients {
		harness.Must(t, l.verifyAll(t.Context(), c))
	}

	for _, n := range ring.Nodes {
		n.Stop()
	}
	for _, n := range ring.Nodes {
		n.Options.Flags = patient()
		wantIntactRefusal(t, n)
	}
	for _, n := range ring.Nodes {
		n.Upgrade()
	}
	l.awaitRecovery(ring)
	harness.Must(t, l.verifyAll(t.Context(), l.clients[0]))
	backups.restoreAll(old, "finished")
}

// wantIntactRefusal expects release 0.8 to refuse the directory of a stopped node, and to change no file.
func wantIntactRefusal(t *testing.T, n *harness.Node) {
	t.Helper()
	copied := t.TempDir()
	harness.Must(t, os.CopyFS(copied, os.DirFS(n.Dir)))
	wantRefusal(t, n, harness.LastRelease(t), "has format 16", "start the newer version")
	harness.Must(t, runTool(t, "diff", "-r", "--exclude=LOCK", copied, n.Dir))
}

// phaseBackups are backups that were taken under load, with the contents that each must have.
type phaseBackups struct {
	*load
	ring       *harness.Ring
	repository string
	taken      []phaseBackup
}

type phaseBackup struct {
	name string
	records
}

func (b *phaseBackups) take(name string) {
	before := b.snapshot()
	b.ring.AdminAt(b.ring.Nodes[0], "backup", name, "--to", b.repository)
	b.taken = append(b.taken, phaseBackup{name, between(before, b.snapshot())})
}

// restoreAll restores each backup with this build and with the old build, which must refuse only one backup.
func (b *phaseBackups) restoreAll(old, refused string) {
	for _, backup := range b.taken {
		for release, binary := range map[string]string{"0.8": old, "this build": ""} {
			b.t.Run(backup.name+" by "+release, func(t *testing.T) {
				n := harness.StartRondo(t, harness.Options{Binary: binary})
				out, err := n.RunWithin(harness.Patience, "admin", "restore", backup.name, "--from", b.repository)
				if binary == old && backup.name == refused {
					if err == nil || !strings.Contains(err.Error(), "version") {
						t.Fatalf("the backup is not refused for its version: %v\n%s", err, out)
					}
					return
				}
				harness.Must(t, err)
				harness.Must(t, backup.verifyAll(t.Context(), connect(t, n, 0)))
			})
		}
	}
}

// A standalone node goes back and forth with all types of data, whether or not another node can join it.
func TestHeldUpgradeOfStandaloneNode(t *testing.T) {
	skipIfShort(t)
	for name, flags := range map[string][]string{"joinable": nil, "not joinable": {"--peer", "0.0.0.0:0"}} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			n := harness.StartRondo(t, harness.Options{Binary: harness.LastRelease(t), Durability: "always", Flags: flags})
			data := writeAllKinds(t, release08(), connect(t, n, 0))
			verifyAndWrite := func() {
				t.Helper()
				c := connect(t, n, 0)
				harness.Must(t, data.verifyAll(ctx, c))
				harness.Must(t, data.fill(ctx, c, 10))
			}
			for _, end := range []func(){n.Stop, n.Kill} {
				n.Stop()
				startHeld(n)
				verifyAndWrite()
				wantHeld(t, n)
				end()
				startOld(t, n)
				verifyAndWrite()
			}
			n.Stop()
			startHeld(n)
			harness.Must(t, wantOutput(t, n, "admin ring finish-upgrade", "The upgrade is finished"))
			wantFinished(t, n)
			verifyAndWrite()
			n.Stop()
			n.Start() // the setting no longer holds anything
			wantFinished(t, n)
			n.Stop()
			n.Options.Flags = flags
			wantIntactRefusal(t, n)
			n.Upgrade()
			verifyAndWrite()
		})
	}
}

// A restore that merges backups or replays writes must not offer the way back for data from after the finish.
func TestRestoreKeepsTheFinish(t *testing.T) {
	skipIfShort(t)
	repository := filepath.Join(t.TempDir(), "repository")
	held := harness.Options{Flags: []string{holdFlag, "--backup.to", repository}}
	source := harness.StartRondo(t, held)
	wantReply(t, source, "+OK", "CONFIG", "SET", "backup.continuous", "yes")
	harness.Must(t, wantOutput(t, source, "admin backup before"))
	harness.Must(t, wantOutput(t, source, "admin ring finish-upgrade"))
	wantReply(t, source, "+OK", "SET", "key", "value")
	afterFinish := fmt.Sprint(time.Now().UnixMilli())
	harness.Must(t, wantOutput(t, source, "admin backup after"))
	for arguments, want := range map[string]func(*testing.T, *harness.Node){
		"before": wantHeld, "before --reshape": wantHeld, "after": wantFinished, "after --reshape": wantFinished, "before --at " + afterFinish: wantFinished,
	} {
		target := harness.StartRondo(t, harness.Options{Flags: []string{holdFlag}})
		harness.Eventually(t, harness.Patience, "the restore of "+arguments, func() error {
			<-time.After(200 * time.Millisecond) // each attempt starts a process
			return wantOutput(t, target, "admin restore --from "+repository+" "+arguments)
		})
		want(t, target)
	}
	harness.Must(t, wantOutput(t, source, "admin restore before --replace"))
	wantFinished(t, source)
}

// The only member with the setting is replaced, by an empty directory that has run alone and so is finished. The cluster stays held.
func TestJoinDoesNotFinish(t *testing.T) {
	skipIfShort(t)
	ring := harness.StartRing(t, 3, harness.Options{Flags: patient(), FlagsOf: func(number int) []string {
		return map[int][]string{3: {holdFlag}}[number]
	}})
	for _, n := range ring.Nodes {
		wantHeld(t, n)
	}
	alone := harness.StartRondo(t, harness.Options{Flags: []string{"--peer", "0.0.0.0:0"}})
	harness.Must(t, wantOutput(t, alone, "admin ring finish-upgrade", wasFinished))
	alone.Stop()
	lost := ring.Nodes[2]
	lost.Stop()
	joined := ring.Join(t, "new", harness.Options{Dir: alone.Dir, Flags: append(patient(), "--replace", lost.Clients)})
	ring.Remove(lost)
	ring.Admitted(joined)
	ring.AwaitStable()
	wantHeld(t, joined)
	checkSwitch(t, ring, false)
}

func TestWayBackNamesAllNewSettings(t *testing.T) {
	skipIfShort(t)
	guide, err := os.ReadFile("../../docs/upgrade.md")
	harness.Must(t, err)
	_, wayBack, _ := strings.Cut(string(guide), "\n## Go back to 0.8\n")
	wayBack, _, _ = strings.Cut(wayBack, "\n#")
	var unknown []string
	for _, s := range conf.Settings() {
		if err := runTool(t, harness.LastRelease(t), "config", "print", "--"+s.Name+"="+s.Default()); err != nil && strings.Contains(err.Error(), "unknown") {
			unknown = append(unknown, s.Name)
		}
	}
	if len(unknown) == 0 || slices.ContainsFunc(unknown, func(name string) bool { return !strings.Contains(wayBack, "`"+name+"`") }) {
		t.Errorf("release 0.8 does not know the settings %q, and the guide says:\n%s", unknown, wayBack)
	}
}
