//go:build blackbox

package backups

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

func TestDirectory(t *testing.T) {
	t.Parallel()
	story(startSite(t, nil))
}

func TestS3(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED: SeaweedFS takes too long to start; run make backups")
	}
	story(startSite(t, harness.StartS3(t)))
}

// story takes one ring through the life of a repository, because starting a ring is most of the cost.
func story(s *site) {
	var acked int64
	s.step("an interrupted command and a prune do not stop a backup", s.interruptAndPrune)
	s.step("a killed node leaves an unfinished backup", s.killNode)
	if s.s3 != nil {
		s.step("a backup outlives a restart of S3", s.killS3)
	}
	s.step("a backup under load", func() { acked = s.backUpUnderLoad() })
	s.step("the next backup uploads little", s.uploadLittle)
	s.step("a changed byte is found and repaired", s.changeByte)
	s.step("a node that is down is recorded as missing", s.missNode)
	s.step("a prune keeps what is asked", func() {
		s.repository("prune", "--keep", "1", "--dry-run").expect(0, "Would delete", "loaded")
		before := len(s.files())
		s.repository("prune", "first", "again").expect(0, "first", "again")
		if s.state("first") != "" || s.state("loaded") != "finished" || len(s.files()) >= before {
			s.Errorf("%d files are left of %d", len(s.files()), before)
		}
		s.repository("verify").expect(0, "Nothing is damaged")
	})
	s.step("the backup has every acknowledged write", func() { s.restore("loaded", acked) })
}

func (s *site) interruptAndPrune() {
	c := s.slowBackup("first")
	if err := c.Process.Signal(os.Interrupt); err != nil {
		s.Fatal(err)
	}
	c.expect(1, "the backup first goes on")
	s.backUp("other").expect(1, "backup first is in progress")
	s.repository("prune", "--keep", "1").expect(0, "Deleted 0 backups and 0 files")
	s.repository("prune", "first").expect(1, "is running")
	if state, last := s.state("first"), s.lastSuccess(s.nodes[1]); state != "running" || last != 0 {
		s.Errorf("the backup is %s, and the metric %v", state, last)
	}
	s.hurry()
	for _, n := range s.nodes {
		s.await("each node knows that the backup is finished", func() bool { return s.lastSuccess(n) > 0 })
		n.AwaitLog("name=first state=done") // the backup can be finished before this node has ended its own part
	}
	s.repository("verify", "first").expect(0, "finished", "Nothing is damaged")
	s.noLocalCopies()
}

func (s *site) killNode() {
	victims := s.nodes[1:2]
	if !testing.Short() {
		victims = s.nodes[:2] // the first leads the backup
	}
	for _, victim := range victims {
		c := s.slowBackup("again")
		victim.Kill()
		victim.Start()
		s.ring.AwaitWhole(s, victim)
		s.ring.AwaitWhole(s, s.nodes[2])
		s.hurry()
		c.expect(1, "restarted")
		s.await("the other nodes are done", func() bool {
			page, err := s.nodes[2].Page("/admin/backup?name=again")
			return err == nil && !strings.Contains(string(page), "uploading")
		})
		s.repository("verify", "again").expect(1, "is unfinished")
		if s.noLocalCopies(); s.lastSuccess(victim) == 0 {
			s.Error("the time of the last backup is lost with a restart")
		}
	}
	s.backUp("again").expect(0, "is finished")
	s.backUp("again").expect(1, "there is a backup named again already")
}

func (s *site) killS3() {
	c := s.slowBackup("outage")
	s.s3.Kill()
	s.hurry()
	s.repository("list").expect(1, "the S3 endpoint is unreachable (connection refused)")
	s.s3.Start()
	c.expect(0, "is finished")
	s.repository("verify", "outage").expect(0, "Nothing is damaged")
}

// backUpUnderLoad returns how many keys were acknowledged before the backup.
func (s *site) backUpUnderLoad() int64 {
	s.fill(harness.Number(s.T, "BACKUP_MIB", 150, 4))
	var acked atomic.Int64
	var stop atomic.Bool
	var load sync.WaitGroup
	c := harness.Dial(s, s.nodes[1].Forward)
	load.Go(func() {
		for i := int64(0); !stop.Load(); i++ {
			if err := c.Send(harness.AppendCommand(nil, "SET", fmt.Sprint("key:", i), fmt.Sprint(i))); err != nil {
				s.Error(err)
				return
			}
			if reply, err := c.Receive(); err != nil || string(reply) != "+OK\r\n" {
				s.Errorf("a write during the backup: %q, %v", reply, err)
				return
			}
			acked.Store(i + 1)
		}
	})
	defer func() { stop.Store(true); load.Wait() }()
	s.await("the load runs", func() bool { return acked.Load() > 100 })
	before := acked.Load()
	if got := decode[status](s.T, s.backUp("loaded", "--json").expect(0).out.Bytes()); !got.Finished || len(got.Nodes) != 3 || !got.Nodes[0].Paused {
		s.Errorf("%+v", got)
	}
	s.noLocalCopies()
	testenv.FullOnly(s.T, "upload in parts", func() {
		if _, size := s.largestFile(); size <= 8<<20 {
			s.Errorf("the largest file has %d bytes, so none was uploaded in parts", size)
		}
	})
	return before
}

func (s *site) largestFile() (key string, size int64) {
	files := s.files()
	key = slices.MaxFunc(slices.Collect(maps.Keys(files)), func(a, b string) int { return cmp.Compare(files[a], files[b]) })
	return key, files[key]
}

func (s *site) uploadLittle() {
	s.do("+OK", "SET", "one", "more")
	var all, uploaded, added int64
	before := s.files()
	for _, n := range decode[status](s.T, s.backUp("little", "--json").expect(0).out.Bytes()).Nodes {
		all, uploaded = all+n.All, uploaded+n.Uploaded
	}
	for key, size := range s.files() {
		if _, had := before[key]; !had {
			added += size
		}
	}
	s.Logf("uploaded %d of %d bytes, and added %d", uploaded, all, added)
	// Two nodes may upload the same small file.
	if uploaded < added || uploaded > added+64<<10 || uploaded >= all {
		s.Error("too much or too little was uploaded")
	}
	testenv.FullOnly(s.T, "uploaded share", func() { // with little data, most bytes are in the log, which every write changes
		if uploaded > all/2 {
			s.Error("more than half of the data was uploaded")
		}
	})
}

func (s *site) open() (*repository.Repository, repository.Backup) {
	l, err := conf.Load(nil, "", s.env)
	if err != nil {
		s.Fatal(err)
	}
	repo, err := repository.Open(s.Context(), s.location, repository.OptionsOf(l.Config, nil))
	if err != nil {
		s.Fatal(err)
	}
	latest, err := repo.Find(s.Context(), repository.Latest)
	if err != nil {
		s.Fatal(err)
	}
	return repo, latest
}

// tables returns the keys of the tables in the latest backup.
func (s *site) tables() (keys []string) {
	repo, latest := s.open()
	for _, member := range latest.Members {
		m, err := repo.Manifest(s.Context(), latest, member.Node)
		if err != nil {
			s.Fatal(err)
		}
		for _, f := range m.Files {
			if strings.HasSuffix(f.Name, ".sst") {
				keys = append(keys, "files/"+f.SHA256[:2]+"/"+f.SHA256)
			}
		}
	}
	return keys
}

func (s *site) changeByte() {
	key := s.tables()[0]
	s.flipByte(key)
	s.repository("verify", "latest").expect(1, key+" is damaged. It affects: ", "little")
	if state := s.state("little"); state != "damaged" {
		s.Errorf("the backup is %s", state)
	}
	s.backUp("repair").expect(0)
	if !slices.Contains(s.tables(), key) {
		s.Log("a compaction has replaced the table, so no node could repair it")
		s.flipByte(key)
	}
	s.repository("verify").expect(0, "Nothing is damaged")
}

func (s *site) missNode() {
	s.nodes[2].Kill()
	s.backUp("partial").expect(1, "MISSING", "is finished", "did not answer and is not in the backup")
	s.repository("list").expect(0, "2 of 3")
}

// restore replaces the data of all nodes by a backup, and checks it.
func (s *site) restore(name string, acked int64) {
	repo, _ := s.open()
	b, err := repo.Find(s.Context(), name)
	if err != nil {
		s.Fatal(err)
	}
	for _, m := range b.Members {
		n := s.nodes[slices.IndexFunc(s.nodes, func(n *harness.Node) bool { return n.Clients == m.Client })]
		if n.Running() {
			n.Kill()
		}
		if err := os.RemoveAll(n.Dir); err != nil {
			s.Fatal(err)
		}
		s.start("restore", name, "--from", s.location, "--node", m.Client, "--dir", n.Dir, "--as", "test").expect(0)
	}
	s.noLocalCopies()
	s.startAll()
	s.ring.AwaitWhole(s, s.nodes[0])
	c := harness.Dial(s, s.nodes[0].Forward)
	has := func(key, value string) {
		if got := c.Do("GET", key); got != fmt.Sprintf("$%d\r\n%s\r\n", len(value), value) {
			s.Fatalf("%s is %.40q", key, got)
		}
	}
	for i := range acked {
		has(fmt.Sprint("key:", i), fmt.Sprint(i))
	}
	for i := range s.filled {
		has(fmt.Sprint("bulk:", i), bulk(i))
	}
	s.do("$-1", "GET", "one") // it was written after the backup
}
