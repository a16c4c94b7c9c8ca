package node

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
)

// configState is the name under which the store keeps the fingerprints.
const configState = "config-fingerprints"

// fingerprints identify the values of the configuration that are no news: the node has applied them, or a command has come after them.
type fingerprints struct {
	Salt string            `json:"salt"`
	Sums map[string]string `json:"sums"` // by the keys of configValues
}

func (f fingerprints) of(v configValue) string {
	sum := sha256.Sum256([]byte(f.Salt + v.text))
	return hex.EncodeToString(sum[:8])
}

// configEdits finds the values of the configuration that were edited after the last command that changed them.
// See "Edits of the configuration" in docs/design/membership.md#the-catalog.
type configEdits struct {
	cfg     conf.Config
	source  func(setting string) string
	save    func(state []byte) error
	log     *slog.Logger
	atStart map[string]configValue

	mu      sync.Mutex // the catalog takes it, so it is never held during a change of the catalog
	known   fingerprints
	pending map[string]configValue // the edits of atStart that the catalog lacks
	seen    *catalog.Snapshot
	file    string                 // the content from which next was made
	next    map[string]configValue // the edits that a restart would find
}

// newConfigEdits compares the configuration with the state that save got last. Without that state, nothing counts as edited.
// REQUIRES: the catalog has only the records of the node's last run.
func newConfigEdits(cfg conf.Config, o settingsOptions, state []byte, save func([]byte) error) (*configEdits, error) {
	values, err := configValues(cfg, func(name string) bool { return conf.IsGiven(o.source(name)) })
	if err != nil {
		return nil, err
	}
	e := &configEdits{
		cfg: cfg, source: o.source, save: save, log: o.log, atStart: values, pending: map[string]configValue{}, seen: o.records.Snapshot(),
	}
	err = json.Unmarshal(state, &e.known)
	first := err != nil || e.known.Sums == nil
	if first {
		e.known = fingerprints{Salt: rand.Text(), Sums: map[string]string{}}
	}
	settled := map[string]configValue{}
	for key, v := range values {
		_, overridden := v.override(e.seen)
		switch {
		case first || e.isEditLocked(key, v) && !overridden:
			settled[key] = v
		case e.isEditLocked(key, v):
			e.pending[key] = v
		}
	}
	e.next = maps.Clone(e.pending)
	e.settleLocked(settled)
	o.records.Watch(e.follow)
	return e, nil
}

func (e *configEdits) isEditLocked(key string, v configValue) bool {
	return !v.implied && e.known.Sums[key] != e.known.of(v)
}

// follow drops the edits that a later command has overtaken, also edits of the file that wait for a restart.
func (e *configEdits) follow(seen *catalog.Snapshot) {
	e.mu.Lock()
	defer e.mu.Unlock()
	before := e.seen
	e.seen = seen
	e.settleWhereLocked(func(key string, v configValue) bool {
		old, had := v.override(before)
		now, has := v.override(seen)
		if own := e.atStart[key].user; has && !had && own != nil {
			return now != v.part.text(own) // the first command for a user copies the parts that it does not change
		}
		return now != old || has != had
	})
}

// rewritten notes that CONFIG REWRITE has written settings, which is no edit.
func (e *configEdits) rewritten(names []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.settleWhereLocked(func(_ string, v configValue) bool { return slices.Contains(names, v.record) })
}

// unpublished returns the edits that the catalog lacks, by their record.
func (e *configEdits) unpublished() map[string][]configValue {
	e.mu.Lock()
	defer e.mu.Unlock()
	byRecord := map[string][]configValue{}
	for _, v := range e.pending {
		byRecord[v.record] = append(byRecord[v.record], v)
	}
	return byRecord
}

// published notes that the catalog has the edits of records.
func (e *configEdits) published(records []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	done := maps.Clone(e.pending)
	maps.DeleteFunc(done, func(_ string, v configValue) bool { return !slices.Contains(records, v.record) })
	e.settleLocked(done)
}

func (e *configEdits) settleWhereLocked(settles func(key string, v configValue) bool) {
	e.rereadLocked()
	settled := maps.Clone(e.pending)
	maps.Copy(settled, e.next)
	maps.DeleteFunc(settled, func(key string, v configValue) bool { return !settles(key, v) })
	e.settleLocked(settled)
}

// settleLocked makes values no edits, now and at later starts.
func (e *configEdits) settleLocked(values map[string]configValue) {
	if len(values) == 0 {
		return
	}
	for key, v := range values {
		e.known.Sums[key] = e.known.of(v)
		delete(e.pending, key)
	}
	maps.DeleteFunc(e.next, func(key string, v configValue) bool { return !e.isEditLocked(key, v) })
	state, err := json.Marshal(e.known)
	if err == nil {
		err = e.save(state)
	}
	if err != nil {
		e.log.Error("the next start may take a value of the configuration for newer than a command", "reason", err)
	}
}

// rereadLocked updates next from the file. It ignores a file with which the node would not start.
func (e *configEdits) rereadLocked() {
	info, err := os.Stat(e.cfg.File)
	if err != nil || !info.Mode().IsRegular() { // reading a pipe would wait
		return
	}
	content, err := os.ReadFile(e.cfg.File)
	if err != nil || string(content) == e.file {
		return
	}
	e.file = string(content)
	covered := func(name string) bool { return conf.IsGiven(e.source(name)) && !isLineOf(e.cfg.File, e.source(name)) }
	cfg, inFile, err := conf.Reread(e.cfg, covered)
	if err != nil {
		return
	}
	values, err := configValues(cfg, func(name string) bool { return covered(name) || slices.Contains(inFile, name) })
	if err == nil {
		maps.DeleteFunc(values, func(key string, v configValue) bool { return !e.isEditLocked(key, v) })
		e.next = values
	}
}

// isLineOf reports whether the source of a setting is the configuration file.
func isLineOf(file, source string) bool { return strings.HasPrefix(source, filepath.Base(file)+":") }
