package dumpfile

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// staleAfter is how much older than the RDB file an AOF may be. An older AOF may be left over from before "appendonly no".
const staleAfter = time.Hour

// choose returns the file that a server would load from a directory. It refuses to guess between files of equal rank.
func (in *Input) choose(dir string) (string, error) {
	switch {
	case exists(filepath.Join(dir, "BACKUP.json")):
		return "", fmt.Errorf("%s %s", dir, kindBackup.refusal())
	case exists(filepath.Join(dir, "RONDO")):
		return "", fmt.Errorf("%s is the data directory of a Rondo node. Start rondo server with it, and use rondo export to get an RDB file", dir)
	}
	s, err := survey(dir)
	if err != nil {
		return "", err
	}
	best, why := s.manifests, "it is the manifest of an AOF"
	if len(best) == 0 && len(s.parts) > 0 {
		return "", fmt.Errorf("%s is a file of a multi-part AOF, but there is no manifest beside it. Copy the file *.manifest too, or name the file to import", s.parts[0])
	}
	if len(best) == 0 {
		best, why = s.aofs, "it is the only AOF"
	}
	if len(best) == 0 {
		best, why = s.rdbs, "it is the only RDB file, and there is no AOF"
	}
	switch {
	case len(best) == 0:
		return "", fmt.Errorf("%s has no RDB file, AOF or manifest. On the server, CONFIG GET dir shows the right directory, and SAVE writes an RDB file", dir)
	case len(best) > 1:
		return "", fmt.Errorf("%s has several files that could be imported: %s. Name one of them", dir, list(best))
	}
	chosen := best[0]
	others := slices.DeleteFunc(slices.Concat(s.aofs, s.rdbs), func(path string) bool { return path == chosen })
	if len(others) == 0 {
		in.note("Chose %s, because %s.", chosen, why)
		return chosen, nil
	}
	written := lastWrite(chosen)
	for _, other := range others {
		if age := lastWrite(other).Sub(written); age > staleAfter {
			return "", fmt.Errorf("%s is %v newer than the AOF %s, which may be out of date. Name the AOF if the server ran with \"appendonly yes\", and the other file if not",
				other, age.Round(time.Minute), chosen)
		}
	}
	in.note("Chose %s, because %s, and Redis loads its AOF if it has one. Not imported: %s.", chosen, why, list(others))
	return chosen, nil
}

// candidates are the paths of a directory's files, by their content.
type candidates struct {
	manifests []string // also those one level down, as in appendonlydir
	parts     []string // named like files of a multi-part AOF; also one level down
	aofs      []string
	rdbs      []string
}

func survey(dir string) (s candidates, err error) {
	files, dirs, err := entriesOf(dir)
	if err != nil {
		return s, err
	}
	for _, path := range files {
		f, err := openFile(path)
		if err != nil {
			if looksLikeData(path) {
				return s, err
			}
			continue // a log or a configuration file that we may not read
		}
		f.close()
		switch {
		case f.kind == kindManifest:
			s.manifests = append(s.manifests, path)
		case partName.MatchString(trimSuffix(path)):
			s.parts = append(s.parts, path)
		case f.kind == kindCommands, f.kind == kindRDB && f.preamble:
			s.aofs = append(s.aofs, path)
		case f.kind == kindRDB:
			s.rdbs = append(s.rdbs, path)
		case looksLikeData(path) && f.kind != kindEmpty:
			return s, fmt.Errorf("%s %s", path, f.kind.refusal())
		}
	}
	if len(s.manifests) > 0 {
		return s, nil
	}
	for _, sub := range dirs {
		files, _, err := entriesOf(sub)
		if err != nil && filepath.Base(sub) == "appendonlydir" { // others, such as lost+found, may be closed to us
			return s, err
		}
		s.manifests = append(s.manifests, manifestsIn(sub)...)
		s.parts = append(s.parts, slices.DeleteFunc(files, func(path string) bool { return !partName.MatchString(trimSuffix(path)) })...)
	}
	return s, nil
}

// looksLikeData reports whether a file must not be passed over without a word, although its content is not recognised.
func looksLikeData(path string) bool {
	return slices.Contains([]string{".rdb", ".aof", ".manifest"}, filepath.Ext(trimSuffix(path)))
}

// entriesOf returns the paths of the regular files and of the directories in dir. It leaves out hidden files, and a server's unfinished files.
func entriesOf(dir string) (files, dirs []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		switch info, err := os.Stat(path); {
		case err != nil, strings.HasPrefix(e.Name(), "temp-"), strings.HasPrefix(e.Name(), "."):
		case info.IsDir():
			dirs = append(dirs, path)
		case info.Mode().IsRegular():
			files = append(files, path)
		}
	}
	return files, dirs, err
}

// manifestsIn returns the manifests in a directory, as far as it can be read.
func manifestsIn(dir string) (manifests []string) {
	files, _, _ := entriesOf(dir)
	for _, path := range files {
		if info, err := os.Stat(path); err != nil || info.Size() > headBytes*16 {
			continue
		}
		if f, err := openFile(path); err == nil {
			if f.close(); f.kind == kindManifest {
				manifests = append(manifests, path)
			}
		}
	}
	return manifests
}

// lastWrite returns when a file was last changed. For a manifest, that includes the files that it names.
func lastWrite(path string) (latest time.Time) {
	paths := []string{path}
	if m, err := manifestAt(path); err == nil {
		for _, name := range m.Files() {
			if part, err := findPart(filepath.Join(filepath.Dir(path), name)); err == nil {
				paths = append(paths, part)
			}
		}
	}
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && info.ModTime().After(latest) {
			latest = info.ModTime()
		}
	}
	return latest
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func list(paths []string) string {
	const most = 8
	if len(paths) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(paths[:most], ", "), len(paths)-most)
	}
	return strings.Join(paths, ", ")
}
