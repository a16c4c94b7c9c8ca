package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"

	"github.com/rondokv/rondo/cluster/founding"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cmd/internal/backup"
)

// toldBackup is the first byte of the messages between nodes about backups. Those of package server have lesser ones.
const toldBackup = 64

// backupAsk is such a message: to begin a backup, or to say how it goes.
type backupAsk struct {
	Name  string `json:"name"`
	Begin bool   `json:"begin,omitempty"`
}

// The stages of a backup on one node.
const (
	backupCopying  = "copying"  // the copy is not consistent yet
	backupChecking = "checking" // it is, and gets its checksums
	backupDone     = "done"
	backupFailed   = "failed"
)

// backupLine is how far a node is with its last backup.
type backupLine struct {
	Node   string `json:"node"`
	Client string `json:"client"`
	Name   string `json:"name"`
	Stage  string `json:"stage"`
	Dir    string `json:"dir,omitempty"` // on that node's machine
	Done   int64  `json:"done_bytes"`
	All    int64  `json:"all_bytes"`
	Ring   string `json:"ring,omitempty"` // hash of the ring that it is of
	Epoch  uint64 `json:"epoch,omitempty"`
	Error  string `json:"error,omitempty"`
}

// backupPage is /admin/backup.
type backupPage struct {
	Name    string       `json:"name"`
	Nodes   []backupLine `json:"nodes"`
	Missing []backupLine `json:"missing,omitempty"` // members that do not answer
}

// backups makes one backup at a time of this node.
type backups struct {
	stop context.Context
	end  context.CancelFunc
	done sync.WaitGroup

	mu      sync.Mutex
	last    backupLine
	starter string // the host whose request to this node started the last backup
}

func newBackups() *backups {
	b := new(backups)
	b.stop, b.end = context.WithCancel(context.Background())
	return b
}

// close gives up the backup that is being made. It must come before the store is closed.
func (b *backups) close() {
	b.end()
	b.done.Wait()
}

// update changes what is told of the last backup.
func (b *backups) update(change func(*backupLine)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change(&b.last)
}

// line returns how far the backup of that name is; false if the last one had another name.
func (b *backups) line(name string) (backupLine, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last, b.last.Name != "" && (name == "" || name == b.last.Name)
}

// beginBackup begins a backup of this node, unless one is being made.
func (n *node) beginBackup(name string) error {
	if err := backup.CheckName(name); err != nil {
		return err
	}
	id, _, _ := n.store.Identity()
	b := n.backups
	b.mu.Lock()
	defer b.mu.Unlock()
	if s := b.last.Stage; s == backupCopying || s == backupChecking {
		if b.last.Name == name {
			return nil // another order, or one that came twice
		}
		return fmt.Errorf("backup %s is being made: wait for its end", b.last.Name)
	}
	if b.stop.Err() != nil {
		return errors.New("the node is stopping")
	}
	b.last = backupLine{Node: member.HexID(id), Client: n.advertise, Name: name, Stage: backupCopying, Dir: backup.Where(n.dir, name)}
	b.done.Go(func() { n.makeBackup(name) })
	return nil
}

func (n *node) makeBackup(name string) {
	b := n.backups
	t := backup.Taking{
		Name: name, Program: version(), Dir: n.dir, Rate: n.copyRate,
		Progress: func(done, all int64) { b.update(func(l *backupLine) { l.Done, l.All = done, all }) },
	}
	n.log.Info("backup", "name", name, "state", "begun")
	m, err := t.Take(b.stop, n.store, func(d *founding.Document) {
		b.update(func(l *backupLine) {
			l.Stage = backupChecking
			if d != nil {
				l.Ring, l.Epoch = fmt.Sprintf("%08x", d.Short), uint64(d.Epoch)
			}
		})
	})
	if err != nil {
		n.log.Error("backup", "name", name, "error", err)
		b.update(func(l *backupLine) { l.Stage, l.Error = backupFailed, err.Error() })
		return
	}
	n.log.Info("backup", "name", name, "state", "done", "bytes", m.Bytes())
	b.update(func(l *backupLine) { l.Stage = backupDone })
}

// answerServers answers the messages about backups. others answers the rest.
func (n *node) answerServers(others func([]byte) ([]byte, error)) func([]byte) ([]byte, error) {
	return func(message []byte) ([]byte, error) {
		if len(message) == 0 || message[0] != toldBackup {
			return others(message)
		}
		var ask backupAsk
		if err := json.Unmarshal(message[1:], &ask); err != nil {
			return nil, fmt.Errorf("message about a backup: %w", err)
		}
		return json.Marshal(n.ownBackup(ask))
	}
}

// ownBackup carries out what was asked, and says how far this node is.
func (n *node) ownBackup(ask backupAsk) backupLine {
	if ask.Begin {
		if err := n.beginBackup(ask.Name); err != nil {
			id, _, _ := n.store.Identity()
			return backupLine{Node: member.HexID(id), Client: n.advertise, Name: ask.Name, Stage: backupFailed, Error: err.Error()}
		}
	}
	line, ok := n.backups.line(ask.Name)
	if !ok {
		line.Name, line.Stage, line.Error = ask.Name, backupFailed, "the node has been restarted since, or was not asked: make another backup"
	}
	return line
}

// askBackup asks all members, this node included, and waits for their answers.
func (n *node) askBackup(ask backupAsk) (backupPage, error) {
	p := backupPage{Name: ask.Name, Nodes: []backupLine{n.ownBackup(ask)}}
	_, m := n.progress()
	if m == nil {
		return p, nil
	}
	body, err := json.Marshal(ask)
	if err != nil {
		return p, err
	}
	told := map[string]bool{p.Nodes[0].Node: true}
	for _, answer := range m.Core().AskServers(append([]byte{toldBackup}, body...)) {
		var line backupLine
		if json.Unmarshal(answer, &line) == nil && line.Node != "" { // else it is of a version without backups
			p.Nodes, told[line.Node] = append(p.Nodes, line), true
		}
	}
	v := m.Gossip().View()
	for i := range m.View().Document.Members {
		a := m.AddressesOf(&m.View().Document.Members[i], v)
		if id := member.HexID(a.ID); !told[id] {
			p.Missing = append(p.Missing, backupLine{Node: id, Client: a.Client})
		}
	}
	return p, nil
}

// takeBackup handles POST /admin/backup, which begins a backup of all members.
func (n *node) takeBackup(w http.ResponseWriter, r *http.Request) {
	if !n.mayOrder(r) {
		http.Error(w, ordersFrom, http.StatusForbidden)
		return
	}
	var ask backupAsk
	if err := json.NewDecoder(io.LimitReader(r.Body, orderBytes)).Decode(&ask); err != nil {
		http.Error(w, "bad order: "+err.Error(), http.StatusBadRequest)
		return
	}
	state, m := n.progress()
	switch {
	case m == nil && state != stateAlone:
		http.Error(w, notYet(state), http.StatusConflict)
		return
	case m != nil && m.View().Document.Stage != ring.Stable:
		http.Error(w, "the ring is being changed, and a backup of it could not be restored: wait until rondo admin ring status --watch returns", http.StatusConflict)
		return
	}
	ask.Begin = true
	n.backups.noteStarter(remoteHost(r))
	p, err := n.askBackup(ask)
	writeBackup(w, p, err)
}

func writeBackup(w http.ResponseWriter, p backupPage, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	writeJSON(w, p)
}
