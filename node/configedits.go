package node

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/node/userlist"
	"github.com/rondokv/rondo/server/acl"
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
	logins  *logins
	atStart map[string]configValue
	reads   stdx.DetachGate

	mu      sync.Mutex // the catalog takes it, so it is never held during a change of the catalog
	known   fingerprints
	pending map[string]configValue // the edits of atStart that the catalog lacks
	seen    *catalog.Snapshot
	file    string                 // the content from which next was made
	next    map[string]configValue // the edits that a restart would find
}

// newConfigEdits compares the configuration with the state that save got last. Without that state, nothing counts as edited.
// REQUIRES: the catalog has only the records of the node's last run.
func newConfigEdits(s *settings, state []byte, save func([]byte) error) (*configEdits, error) {
	cfg, o := s.own(), s.settingsOptions
	e := &configEdits{cfg: cfg, source: o.source, save: save, log: o.log, logins: &s.logins, pending: map[string]configValue{}, seen: o.records.Snapshot()}
	if err := json.Unmarshal(state, &e.known); err != nil || e.known.Sums == nil {
		e.known = fingerprints{Salt: rand.Text(), Sums: map[string]string{}}
	}
	first := len(e.known.Sums) == 0
	var err error
	e.atStart, err = e.valuesLocked(cfg, func(name string) bool { return conf.IsGiven(o.source(name)) })
	if err != nil {
		return nil, err
	}
	for key, v := range e.atStart {
		_, overridden := v.override(e.seen)
		noRate := v.part.Name == userlist.Rate && v.user.Rate == 0 // 0.8 knows no rates
		switch {
		case first, e.known.Sums[key] == "" && (key == requirePassKey || noRate):
			e.known.Sums[key] = e.known.of(v)
		case o.restarted || !e.isEditLocked(key, v):
		case overridden && e.concernsRecordLocked(key, v):
			e.pending[key] = v
		default:
			e.known.Sums[key] = e.known.of(v)
		}
	}
	if cfg.RecoverAccess { // neither a temporary password nor the return to the usual one is an edit
		delete(e.known.Sums, requirePassKey)
	}
	e.next = maps.Clone(e.pending)
	e.saveLocked(state)
	o.records.Watch(e.follow)
	return e, nil
}

// valuesLocked is configValues, and says of each present or former user whether it has an entry.
func (e *configEdits) valuesLocked(cfg conf.Config, given func(setting string) bool) (map[string]configValue, error) {
	values, err := configValues(cfg, given)
	if err != nil {
		return nil, err
	}
	if e.cfg.RecoverAccess {
		delete(values, requirePassKey)
	}
	// A start by hand may lack the service's variables.
	incomplete := e.cfg.RecoverAccess || cfg.File == "" && !given("users")
	for _, key := range slices.Concat(slices.Collect(maps.Keys(values)), slices.Collect(maps.Keys(e.known.Sums))) {
		if name, ok := userOfPasswordsKey(key); ok {
			v := entryOf(name, values[key].user)
			v.implied = incomplete
			values[v.key()] = v
		}
	}
	return values, nil
}

// concernsRecordLocked reports whether an edit changes the record that overrides it. An entry that returns changes nothing by itself.
// An entry that was removed under release 0.8 does not delete a namesake that a command has created.
func (e *configEdits) concernsRecordLocked(key string, v configValue) bool {
	if v.part.Name != entryPart {
		return true
	}
	u, _ := acl.Recorded(e.seen, v.record)
	return v.removed && (e.known.Sums[key] != "" || u != nil && u.FromConfiguration())
}

func (e *configEdits) isEditLocked(key string, v configValue) bool {
	return !v.implied && e.known.Sums[key] != e.known.of(v)
}

// follow drops the edits that a later command has overtaken, also edits of the file that wait for a restart.
func (e *configEdits) follow(seen *catalog.Snapshot) {
	e.mu.Lock()
	defer e.mu.Unlock()
	before := e.seen
	e.rereadLocked() // before the change, which is later than the file
	e.seen = seen
	e.settleWhereLocked(func(key string, v configValue) bool {
		old, had := v.override(before)
		now, has := v.override(seen)
		if own := e.atStart[key].user; has && !had && own != nil {
			return now != v.part.Text(own) // the first command for a user copies the parts that it does not change
		}
		return now != old || has != had
	})
}

// rewritten notes that CONFIG REWRITE has written settings, which is no edit.
func (e *configEdits) rewritten(names []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.rereadLocked()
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
	e.saveLocked(nil)
}

// saveLocked stores the fingerprints, unless they equal the stored state.
func (e *configEdits) saveLocked(stored []byte) {
	state, err := json.Marshal(e.known)
	if err == nil && !bytes.Equal(state, stored) {
		err = e.save(state)
	}
	if err != nil {
		e.log.Error("the next start may take a value of the configuration for newer than a command", "reason", err)
	}
}

// rereadPatience is how long a change of the catalog waits for the file. No further change waits while that read hangs.
const rereadPatience = 500 * time.Millisecond

// fileVersion is the configuration file as it is now.
type fileVersion struct {
	content string
	cfg     conf.Config
	names   []string // of the settings in the file
}

// reread parses the file only if its content is not known.
func (e *configEdits) reread(known string, covered func(name string) bool) (v fileVersion, err error) {
	info, err := os.Stat(e.cfg.File)
	if err != nil || !info.Mode().IsRegular() { // a pipe has nothing more to read
		return fileVersion{content: known}, err
	}
	content, err := os.ReadFile(e.cfg.File)
	if v.content = string(content); err == nil && v.content != known {
		v.cfg, v.names, err = conf.Reread(e.cfg, covered)
	}
	return v, err
}

// rereadLocked updates next from the file. It ignores a file with which the node would not start.
func (e *configEdits) rereadLocked() {
	covered := func(name string) bool { return conf.IsGiven(e.source(name)) && !isLineOf(e.cfg.File, e.source(name)) }
	known := e.file
	now, err := stdx.DetachWithin(rereadPatience, &e.reads, func() (fileVersion, error) { return e.reread(known, covered) })
	if errors.Is(err, stdx.ErrHangs) {
		e.log.Warn("the configuration file cannot be read: at the next start, an edit of it may replace the value of a later command", "reason", err)
	}
	if err != nil || now.content == known {
		return
	}
	e.file = now.content
	given := func(name string) bool { return covered(name) || slices.Contains(now.names, name) }
	if file, err := fileOf(now.cfg, given); err == nil {
		e.logins.notice(file, e.seen)
	}
	values, err := e.valuesLocked(now.cfg, given)
	if err == nil {
		maps.DeleteFunc(values, func(key string, v configValue) bool { return !e.isEditLocked(key, v) })
		e.next = values
	}
}

// isLineOf reports whether the source of a setting is the configuration file.
func isLineOf(file, source string) bool { return strings.HasPrefix(source, filepath.Base(file)+":") }

// publishRetry is the pause between attempts to apply an edited configuration.
const publishRetry = time.Second

// trackEdits begins to look for edits of the configuration. REQUIRES: as newConfigEdits.
func (s *settings) trackEdits(node uint64, how arrival, load func(name string) ([]byte, error), save func(name string, state []byte) error) error {
	memory, badMemory := load(loginsState)
	state, badState := load(configState)
	if err := errors.Join(badMemory, badState); err != nil {
		s.log.Warn("changes of the configuration since the last start do not replace the values of the cluster", "reason", err)
	}
	err := s.openLogins(node, how, memory, func(state []byte) error { return save(loginsState, state) })
	if err != nil {
		return err
	}
	s.edits, err = newConfigEdits(s, state, func(state []byte) error { return save(configState, state) })
	return err
}

// publication is one attempt to apply the edits of the configuration.
type publication struct {
	edits    catalog.Edits
	done     []string // the records whose edits need no further attempt
	replaced []string // those of done in which an edit replaces the value of a command
	refused  error
}

// planEdits returns the change that applies the edits to a catalog.
func (s *settings) planEdits(seen *catalog.Snapshot) publication {
	p := publication{edits: catalog.Edits{}}
	ofLogins, list := s.logins.unsettled(), userlist.In(seen)
	if ofLogins != nil {
		list = ofLogins.Apply(list, seen, s.ring.memberIDs())
	}
	for record, values := range s.edits.unpublished() {
		if v := values[0]; v.user != nil {
			values = slices.DeleteFunc(values, func(v configValue) bool { return ofLogins != nil && !ofLogins.Override(&list, v.listKey()) })
			if len(values) > 0 {
				putUserParts(p.edits, seen, values)
			}
		} else if err := s.checkRingValue(v.row, v.text); err != nil {
			p.refused = errors.Join(p.refused, fmt.Errorf("%s: %w", record, err))
			continue
		} else {
			p.edits.Put(seen, catalog.Settings, record, v.text)
		}
		p.done = append(p.done, record)
		if len(values) > 0 {
			p.replaced = append(p.replaced, record)
		}
	}
	list.Put(p.edits, seen)
	return p
}

// hasEdits reports whether the configuration has new values that the cluster has not judged.
func (s *settings) hasEdits() bool {
	ofLogins := s.logins.unsettled()
	return len(s.edits.unpublished()) > 0 || ofLogins != nil && ofLogins.Any()
}

// publishEdits applies the edited values on all nodes, as commands would. A refused value does not hold back the others.
func (s *settings) publishEdits() error {
	var p publication
	if s.hasEdits() || len(s.planEdits(s.records.Snapshot()).edits) > 0 {
		err := s.records.ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
			p = s.planEdits(seen)
			return p.edits, nil
		})
		if err != nil {
			return err
		}
	}
	s.edits.published(p.done)
	s.logins.settle(s.records.Snapshot())
	for _, record := range p.replaced {
		s.log.Info("a changed value of the configuration replaces the value of a command on all nodes", "name", record)
	}
	return p.refused
}

// leavesOffers reports whether another node should store the first list of users. All founders would otherwise compete for a turn.
func (s *settings) leavesOffers() bool {
	ofLogins := s.logins.unsettled()
	leads := ofLogins == nil || ofLogins.Node == slices.Min(s.ring.memberIDs())
	return !leads && !s.hasEdits() && userlist.HasOffers(s.records.Snapshot())
}

// editPublisher repeats settings.publishEdits until it succeeds. The zero value is ready.
type editPublisher struct {
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// start makes the first attempt before it returns, so that the first client meets no old password.
func (p *editPublisher) start(ctx context.Context, s *settings) {
	if !s.leavesOffers() {
		err := s.publishEdits()
		if err == nil {
			return
		}
		s.log.Warn("a changed value of the configuration is not applied yet", "reason", err)
	}
	ctx, p.cancel = context.WithCancel(context.WithoutCancel(ctx))
	p.running.Go(func() {
		for stdx.Sleep(ctx, publishRetry) == nil {
			if s.publishEdits() == nil {
				return
			}
		}
	})
}

func (p *editPublisher) close() {
	if p.cancel != nil {
		p.cancel()
	}
	p.running.Wait()
}
