package repository

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/encryption"
	"github.com/rondokv/rondo/test/storetest"
)

func newKey(t *testing.T) (public, file string) {
	file = filepath.Join(t.TempDir(), "key")
	return must(encryption.CreateKeyFile(file)), file
}

// keyed returns the repository as a process with other settings sees it.
func (r *Repository) keyed(file string, public ...string) *Repository {
	return &Repository{location: r.location, store: r.store, keys: &keyring{public: public, file: file}}
}

func TestEncryptedBackupsAreIncrementalAndHideTheirContent(t *testing.T) {
	public, file := newKey(t)
	ctx, r := t.Context(), inMemory().keyed("", public)
	c := newCheckpoint(t, 1, "a user's value", "", strings.Repeat("long", 50_000))
	c.manifest.Secret.K0 = 1234567890123
	noSecrets := func(_, _ string) error { // at every step, since the plan is deleted at the end
		store := r.store.(*memory)
		store.mu.Lock()
		defer store.mu.Unlock()
		for key, content := range store.data {
			for _, secret := range []string{"a user's value", "longlong", "1234567890123", c.manifest.Files[0].SHA256} {
				if strings.Contains(key, secret) || bytes.Contains(content, []byte(secret)) {
					return errors.New(key + " shows " + secret)
				}
			}
		}
		return nil
	}
	must(c.upload(ctx, r.with(noSecrets), must(r.Begin(ctx, record("a", "monday", 1)))))
	u := must(r.Join(ctx, must(r.Begin(ctx, record("a", "tuesday", 1))).Ref(), 1))
	if !must(u.Run(ctx, c.dir, c.take)) || u.uploaded != 0 {
		t.Errorf("the second backup has uploaded %d bytes", u.uploaded)
	}
	if p := must(r.Prune(ctx, Policy{Names: []string{"monday"}})); p.Files != 0 || p.Kept[0].Bytes() != c.manifest.Bytes() {
		t.Errorf("a prune without the key: %+v", p)
	}
	dir := t.TempDir()
	check(t, r.keyed(file).Fetch(ctx, "tuesday", 1, Target{Dir: dir}))
	check(t, backup.Check(ctx, dir, func(int64, int64) {}))
}

func TestEachKeyReadsItsBackupsAfterAChangeOfKeys(t *testing.T) {
	ctx, r := t.Context(), inMemory()
	old, oldFile := newKey(t)
	next, nextFile := newKey(t)
	save(t, r.keyed("", old), record("a", "old", 1), "x")
	save(t, r.keyed("", next), record("a", "next", 1), "x")
	save(t, r.keyed("", old, next), record("a", "both", 1), "x")
	for _, c := range [][2]string{{"old", oldFile}, {"next", nextFile}, {"both", oldFile}, {"both", nextFile}} {
		if v := must(r.keyed(c[1]).Verify(ctx, c[0], nil)); v.Files != 1 || len(v.Damages) > 0 {
			t.Errorf("%s: %+v", c[0], v)
		}
	}
	for file, problem := range map[string]string{"": "is not set", oldFile: old, oldFile + "x": "no such file"} {
		dir := t.TempDir()
		_, err := r.keyed(file).Verify(ctx, "next", nil)
		for _, err := range []error{err, r.keyed(file).Fetch(ctx, "next", 1, Target{Dir: dir})} {
			wantError(t, err, problem)
			wantError(t, err, next)
			if !errors.Is(err, ErrKey) || len(must(os.ReadDir(dir))) > 0 || storetest.Keys(r.store, damagedDir) != nil {
				t.Errorf("a wrong key has changed something: %v", err)
			}
		}
	}
	if p := must(r.Prune(ctx, Policy{Names: []string{"old", "both"}})); p.Files != 2 {
		t.Errorf("%+v", p)
	}
	wantWhole(t, r.keyed(nextFile), "next")
}

func TestPlainAndEncryptedBackupsDoNotMix(t *testing.T) {
	a, file := newKey(t)
	b, _ := newKey(t)
	ctx, r := t.Context(), inMemory()
	wantError(t, r.keyed(file).prepare(ctx), "set backup.public-keys too")
	check(t, r.prepare(ctx))
	check(t, r.keyed("", a).prepare(ctx)) // it is still empty
	wantError(t, r.prepare(ctx), "is encrypted")
	nodes := []*Repository{r, r.keyed("", a), r.keyed("", b), r.keyed("", a, b)}
	for i, leader := range nodes {
		begun := must(leader.Begin(ctx, record("a", "monday", 1)))
		for j, member := range nodes {
			if _, err := member.Join(ctx, begun.Ref(), 1); (err == nil) != (i == j) {
				t.Errorf("keys %d join a backup for keys %d: %v", j, i, err)
			}
		}
	}
	r = inMemory()
	check(t, r.prepare(ctx))
	save(t, r, record("a", "monday", 1), "x")
	wantError(t, r.keyed("", a).prepare(ctx), "choose a new location")
	wantWhole(t, r.keyed(file+".absent", a), "monday")
}

func TestDamageInAnEncryptedBackup(t *testing.T) {
	public, file := newKey(t)
	ctx, r := t.Context(), inMemory().keyed(file, public)
	b := save(t, r, record("a", "a", 1), "x", "y")
	files := storetest.Keys(r.store, filesDir)
	check(t, r.write(ctx, files[0], must(r.read(ctx, files[1]))))
	check(t, r.write(ctx, files[1], bytes.ToUpper(must(r.read(ctx, files[1])))))
	if v := must(r.Verify(ctx, "", nil)); len(v.Damages) != 2 || must(r.keyed("").List(ctx))[0].Damage == "" {
		t.Errorf("%+v", v)
	}
	save(t, r, record("a", "b", 1), "x", "y")
	wantWhole(t, r, "a b")

	c := newCheckpoint(t, 1, "good")
	check(t, os.WriteFile(filepath.Join(backup.Rows(c.dir), c.manifest.Files[0].Name), []byte("evil"), 0o600))
	if _, err := c.upload(ctx, r, must(r.Begin(ctx, record("a", "c", 1)))); !errors.Is(err, ErrChanged) || len(storetest.Keys(r.store, filesDir)) != 2 {
		t.Errorf("a changed local file: %v", err)
	}
	key := b.nodeKey(1, manifestSuffix)
	check(t, r.write(ctx, key, bytes.Replace(must(r.read(ctx, key)), []byte(`"files"`), []byte(`"filer"`), 1)))
	_, err := r.Prune(ctx, Policy{})
	wantError(t, err, "the files of a backup are unknown")
}
