//go:build blackbox

package backups

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/rondokv/rondo/test/harness"
)

const accounts, openingBalance = 20, 1000

// bank is a site with keys of all types, and accounts whose total never changes.
type bank struct {
	*site
	flags []string // of all nodes
	acked int64    // transfers before the backup
}

// startNodes starts a cluster, or a standalone node.
func (b *bank) startNodes(size int, o harness.Options) *site {
	s := &site{T: b.T, location: b.location}
	o.Flags = append(o.Flags, b.flags...)
	if size == 1 {
		s.nodes = []*harness.Node{harness.StartRondo(s, o)}
	} else {
		s.nodes = harness.StartRing(s, size, o).Nodes
	}
	return s
}

// startBank encrypts its backups, unless it runs an old binary.
func startBank(t *testing.T, size, keys int, old string) *bank {
	b := &bank{site: &site{T: t, location: filepath.Join(t.TempDir(), "repository")}}
	b.flags = []string{"--backup.to", b.location, "--operation-timeout", "30s", "--transfer.rate", "off"}
	if old == "" {
		b.flags = append(b.flags, encryptionFlags(t)...)
	}
	b.site = b.startNodes(size, harness.Options{Binary: old, Flags: []string{"--partition.slots", "256"}})
	began := time.Now()
	b.fillAllTypes(keys)
	if old == "" {
		b.fillModuleTypes()
	}
	t.Logf("wrote %d keys in %v", keys, time.Since(began))
	return b
}

func TestRestoreOntoOtherSizes(t *testing.T) {
	t.Parallel()
	b := startBank(t, 3, harness.Number(t, "RESTORE_KEYS", 1_000_000, 200), "")
	b.backUpUnderTransfers(0)
	if testing.Short() {
		b.restoreOnto(2, "--replicas", "1")
		return
	}
	b.do("+OK", "CONFIG", "SET", "consistency.read", "ONE") // the comparisons are most of the cost
	b.restoreOnto(1)
	b.restoreOnto(5)
}

func TestRestoreOfOtherSources(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED: it starts many nodes; run make backups")
	}
	t.Run("a member is down", func(t *testing.T) {
		b := startBank(t, 4, 2000, "")
		b.nodes[3].Kill()
		b.await("the other nodes serve all accounts", func() bool { return !strings.HasPrefix(b.onAccounts(b.site, "MGET"), "-") })
		b.backUpUnderTransfers(1)
		b.restoreOnto(4)
		b.restoreOnto(3)
		b.restoreOnto(1, "--peer", b.nodes[0].Clients) // that port is taken, so the node has no ring
	})
	t.Run("a standalone node", func(t *testing.T) {
		b := startBank(t, 1, 2000, "")
		b.backUpUnderTransfers(0)
		b.restoreOnto(4)
	})
}

func TestRestoreKeepsLevelsUsable(t *testing.T) {
	t.Parallel()
	b := &bank{site: &site{T: t, location: filepath.Join(t.TempDir(), "repository")}}
	b.flags = []string{"--backup.to", b.location, "--operation-timeout", "30s"}
	from := b.startNodes(2, harness.Options{Flags: []string{"--dc", "eu"}})
	from.do("+OK", "CONFIG", "SET", "consistency.read", "LOCAL_QUORUM", "consistency.write", "TWO")
	from.do("+OK", "SET", "k", "1")
	from.backUp("monday").expect(0)

	plain := b.startNodes(1, harness.Options{})
	plain.adminRestore(0, "monday").expect(0, "consistency.read becomes QUORUM", "consistency.write becomes ALL")
	plain.do(":2", "INCR", "k")
	plain.do("+OK", "CONFIG", "UNSET", "consistency.read", "consistency.write")
	plain.backUp("tuesday").expect(0)

	local := b.startNodes(1, harness.Options{Flags: []string{"--dc", "eu", "--consistency.write", "LOCAL_QUORUM"}})
	local.adminRestore(0, "tuesday").expect(1, "LOCAL_QUORUM needs datacenters", "Add --reshape", "The cluster is unchanged")
	local.adminRestore(0, "tuesday", "--reshape").expect(0)
	local.do(":3", "INCR", "k")
}

func TestRestoreOfOldRelease(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED: it builds the last release; run make backups")
	}
	b := startBank(t, 3, 2000, harness.LastRelease(t))
	b.backUpUnderTransfers(0)
	b.restoreOnto(2)
}

// pipeline sends commands without waiting for each reply. Their words are separated by spaces.
func (s *site) pipeline(c *harness.Conn, commands ...string) error {
	var raw []byte
	for _, command := range commands {
		raw = harness.AppendCommand(raw, strings.Fields(command)...)
	}
	if err := c.Send(raw); err != nil {
		return err
	}
	for _, command := range commands {
		reply, err := c.Receive()
		if err != nil {
			return err
		}
		if reply[0] == '-' {
			return fmt.Errorf("%.60s: %s", command, reply)
		}
	}
	return nil
}

func (s *site) mustPipeline(c *harness.Conn, commands ...string) {
	s.Helper()
	if err := s.pipeline(c, commands...); err != nil {
		s.Fatal(err)
	}
}

func (b *bank) fillAllTypes(keys int) {
	c := harness.Dial(b, b.nodes[0].Forward)
	b.mustPipeline(c, "SELECT 1", "SET flushed x", "HSET again old x", "FLUSHDB", "HSET again new x", "SELECT 0", "ACL SETUSER teller on >secret ~* +get")
	b.do("bank", "FUNCTION", "LOAD", "#!lua name=bank\nredis.register_function('motto', function() return 'thrift' end)")
	kinds := []string{
		"SET k# value-#", "SET k# # EX 100000", "HSET k# a # b x", "SADD k# # x", "ZADD k# # a 1 b", "RPUSH k# # x",
		"XADD k# * n #", "INCRBY k# #", "PFADD k# #", "GEOADD k# 13 52 #", "SETBIT k# 77 1",
	}
	var batch []string
	for i := range keys {
		kind := i % 20
		if kind >= len(kinds) {
			kind %= 3
		}
		if batch = append(batch, strings.ReplaceAll(kinds[kind], "#", strconv.Itoa(i))); len(batch) == 500 {
			b.mustPipeline(c, batch...)
			batch = batch[:0]
		}
	}
	var pairs strings.Builder
	for i := range 700 + keys/100 {
		fmt.Fprintf(&pairs, " %d m%d", i, i)
	}
	for i := range 40 {
		batch = append(batch, fmt.Sprintf("XADD stream * field %0100d", i), fmt.Sprintf("SET account:%d %d", i%accounts, openingBalance))
	}
	b.mustPipeline(c, append(batch,
		"HSET hash"+pairs.String(), "HDEL hash 5", "HINCRBY hash n 3", "HEXPIRE hash 100000 FIELDS 1 6",
		"SADD set"+pairs.String(), "SREM set m5", "ZADD zset"+pairs.String(), "ZPOPMIN zset 40", "ZINCRBY zset 9 m50",
		"RPUSH list"+pairs.String(), "LPOP list 40", "LREM list 1 m50", "SADD replaced"+pairs.String(), "DEL replaced", "SADD replaced x",
		"XTRIM stream MAXLEN 30", "XGROUP CREATE stream g 0", "XREADGROUP GROUP g c COUNT 3 STREAMS stream >",
		"SET long "+strings.Repeat("x", 1<<20+1), "SETBIT paged 2000000 1", "SETBIT paged 5 1", "SET deleted x", "DEL deleted")...)
}

// fillModuleTypes writes a document with replaced and deleted members, and a filter with several layers.
func (b *bank) fillModuleTypes() {
	var members, items strings.Builder
	for i := range 400 {
		fmt.Fprintf(&members, `"m%d":{"n":%d},`, i, i)
		fmt.Fprint(&items, " item", i)
	}
	b.mustPipeline(harness.Dial(b, b.nodes[0].Forward),
		"JSON.SET document $ {"+members.String()+`"z":[]}`, "JSON.DEL document $.m5", `JSON.SET document $.m6 {"o":1.0}`,
		"JSON.NUMINCRBY document $.m7.n 2", "JSON.SET scalar $ 1", "BF.INSERT filter ERROR 0.000001 ITEMS"+items.String(), "BF.ADD filter x")
}

// backUpUnderTransfers makes the backup "bank". Then it deletes the accounts, which have changed since.
func (b *bank) backUpUnderTransfers(exitStatus int) {
	var acked atomic.Int64
	var stop atomic.Bool
	var tellers sync.WaitGroup
	for teller := range 3 {
		c := harness.Dial(b, b.nodes[teller%len(b.nodes)].Forward)
		tellers.Go(func() {
			for i := 7 * teller; !stop.Load(); i++ {
				err := b.pipeline(c, "MULTI", fmt.Sprintf("DECRBY account:%d %d", i%accounts, i+1),
					fmt.Sprintf("INCRBY account:%d %d", (3*i+1)%accounts, i+1), fmt.Sprint("INCR account:", accounts+teller), "EXEC")
				if err != nil {
					b.Errorf("a transfer: %v", err)
					return
				}
				acked.Add(1)
			}
		})
	}
	end := func() { stop.Store(true); tellers.Wait() }
	defer end()
	b.await("the transfers run", func() bool { return acked.Load() >= 10 })
	b.acked = acked.Load()
	got := decode[status](b.T, b.backUp("bank", "--json").expect(exitStatus).out.Bytes())
	end()
	if !got.Finished || got.Nodes[0].Paused != (len(b.nodes) > 1) {
		b.Fatalf("%+v", got)
	}
	b.Logf("%d transfers ran during the backup", acked.Load()-b.acked)
	b.onAccounts(b.site, "DEL")
}

// onAccounts runs a command on the accounts, followed by the three counters of transfers.
func (*bank) onAccounts(s *site, command ...string) string {
	for i := range accounts + 3 {
		command = append(command, fmt.Sprint("account:", i))
	}
	return harness.Dial(s, s.nodes[0].Forward).Do(command...)
}

func (b *bank) restoreOnto(size int, flags ...string) {
	b.step(fmt.Sprint("onto ", size), func() {
		target := b.startNodes(size, harness.Options{Flags: append(flags, "--partition.slots", "1024")})
		first := target.nodes[0]
		restore := []string{"admin", "restore", "bank", "--addr", first.Admin}
		if size == len(b.nodes)-1 && !b.nodes[size].Running() {
			restore = append(restore, "--reshape")
		}
		b.timed(first, restore...)
		b.timed(first, "admin", "ring", "wait", "--healthy", "--addr", first.Admin)
		target.noDownloads()
		b.checkAccounts(target)
		keys := harness.Dial(b, b.nodes[0].Forward).Do("DBSIZE")
		c := harness.Dial(b, first.Forward)
		b.await("the restored nodes count the keys as "+keys, func() bool { return c.Do("DBSIZE") == keys })
		target.do("+OK", "CONFIG", "SET", "consistency.read", "ONE") // a quorum would hide an incomplete replica
		b.timed(first, "compare", "--strict", "redis://"+b.nodes[0].Forward, "redis://"+first.Forward)
		target.do("+OK", "AUTH", "teller", "secret")
		target.do("thrift", "FCALL", "motto", "0")
		target.do(":19\r", "AT", "ALL", "ZRANK", "zset", "m59")
		target.do("m20", "LINDEX", "list", "1")
		target.do("m40", "ZPOPMIN", "zset")
		target.do(":4\r", "AT", "ALL", "HINCRBY", "hash", "n", "1")
	})
}

// timed runs a command that may take long, and logs the end of its output.
func (b *bank) timed(n *harness.Node, args ...string) {
	b.Helper()
	began := time.Now()
	cmd := exec.CommandContext(b.Context(), n.Binary(), args...)
	cmd.Env = []string{"HOME=" + b.TempDir()}
	out, err := cmd.CombinedOutput()
	if err != nil {
		b.Fatalf("%q: %v\n%s\n%s", args, err, out, n.LogTail())
	}
	b.Logf("rondo %s took %v:\n%s", strings.Join(args, " "), time.Since(began).Round(time.Millisecond), out[max(0, len(out)-700):])
}

func (b *bank) checkAccounts(target *site) {
	var total, transfers int64
	c := harness.Dial(b, target.nodes[0].Forward)
	for i := range accounts + 3 {
		n, err := strconv.ParseInt(strings.Trim(c.Do("INCRBY", fmt.Sprint("account:", i), "0"), ":\r\n"), 10, 64)
		switch {
		case err != nil:
			b.Fatal(err)
		case i < accounts:
			total += n
		default:
			transfers += n
		}
	}
	b.Logf("the total is %d after %d transfers", total, transfers)
	if total != accounts*openingBalance || transfers < b.acked {
		b.Errorf("want a total of %d after at least %d transfers", accounts*openingBalance, b.acked)
	}
	b.onAccounts(target, "AT", "ALL", "DEL")
}

func encryptionFlags(t *testing.T) []string {
	key, err := age.GenerateX25519Identity()
	file := filepath.Join(t.TempDir(), "backup.key")
	if err == nil {
		err = os.WriteFile(file, []byte(key.String()), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return []string{"--backup.public-keys", key.Recipient().String(), "--backup.key-file", file}
}
