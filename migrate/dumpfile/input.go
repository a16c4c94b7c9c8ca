package dumpfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp/aof"
)

// Input is the files that together hold a server's data.
type Input struct {
	Files []*File  // in the order in which they are loaded
	Notes []string // sentences for the user, such as which file of a directory was chosen, and why
}

// Open finds the files that path stands for. The path "-" stands for stdin. The caller closes the Input.
func Open(path string, stdin io.Reader) (*Input, error) {
	in := &Input{}
	if err := in.open(path, stdin); err != nil {
		in.Close()
		return nil, err
	}
	return in, nil
}

// Close closes the files.
func (in *Input) Close() {
	for _, f := range in.Files {
		f.close()
	}
}

// Size returns the bytes of all files as they are stored; -1 for a pipe, which can be read only once.
func (in *Input) Size() (size int64) {
	for _, f := range in.Files {
		size += f.Size
	}
	return size
}

func (in *Input) note(format string, args ...any) {
	in.Notes = append(in.Notes, fmt.Sprintf(format, args...))
}

func (in *Input) open(path string, stdin io.Reader) error {
	if path == "-" {
		f, err := newPipe("standard input", stdin)
		if err != nil {
			return err
		}
		return in.addSingle(f)
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		if path, err = in.choose(path); err != nil {
			return err
		}
	}
	f, err := openFile(path)
	if err != nil {
		return err
	}
	if f.kind == kindManifest && f.Size >= 0 {
		defer f.close()
		return in.addParts(f)
	}
	if f.kind.isData() && f.Size >= 0 {
		if err := in.checkAlone(f); err != nil {
			f.close()
			return err
		}
	}
	return in.addSingle(f)
}

func (in *Input) addSingle(f *File) error {
	if in.Files = append(in.Files, f); !f.kind.isData() {
		return fmt.Errorf("%s %s", f.Name, f.kind.refusal())
	}
	return nil
}

func (in *Input) addParts(manifest *File) error {
	m, err := readManifest(manifest)
	if err != nil {
		return err
	}
	for _, name := range m.Files() {
		path, err := findPart(filepath.Join(filepath.Dir(manifest.Name), name))
		if err != nil {
			return fmt.Errorf("%s names the file %q: %w", manifest.Name, name, err)
		}
		f, err := openFile(path)
		if err != nil {
			return err
		}
		in.Files = append(in.Files, f)
		switch {
		case f.kind == kindEmpty && strings.HasSuffix(name, ".rdb"):
			return fmt.Errorf("%s is empty, but an RDB file never is. Copy it again", path)
		case !f.kind.isData() && f.kind != kindEmpty:
			return fmt.Errorf("%s, which the manifest names, is neither an RDB file nor an AOF. Copy it again", path)
		}
	}
	if m.Base == "" {
		in.note("%s names no base file, so its increments start from an empty server.", manifest.Name)
	}
	return nil
}

func readManifest(f *File) (aof.Manifest, error) {
	c, err := f.Content()
	if err != nil {
		return aof.Manifest{}, err
	}
	defer c.Close()
	text, err := io.ReadAll(io.LimitReader(c, aof.MaxManifestBytes+1))
	if err != nil {
		return aof.Manifest{}, fmt.Errorf("%s: %w", f.Name, err)
	}
	m, err := aof.ParseManifest(text)
	if err != nil {
		return m, fmt.Errorf("%s: %w", f.Name, err)
	}
	return m, nil
}

// suffixes are those that compressors add to a name.
func suffixes() []string { return []string{".gz", ".zst", ".zstd", ".bz2", ".xz", ".lz4"} }

func trimSuffix(name string) string {
	if ext := filepath.Ext(name); slices.Contains(suffixes(), ext) {
		return strings.TrimSuffix(name, ext)
	}
	return name
}

// findPart returns the path of a file that a manifest names. It may have been compressed since.
func findPart(path string) (string, error) {
	for _, suffix := range append([]string{""}, suffixes()...) {
		switch info, err := os.Stat(path + suffix); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return "", err
		case !info.Mode().IsRegular():
			return "", errors.New("it is not a regular file")
		default:
			return path + suffix, nil
		}
	}
	return "", errors.New("it is missing. Copy the whole directory again, while the server is not rewriting its AOF")
}

// partName matches the names of the files of a multi-part AOF.
var partName = regexp.MustCompile(`\.[0-9]+\.(incr\.aof|base\.aof|base\.rdb)$`)

// checkAlone checks that a file which the user has named is not just a part of the data.
func (in *Input) checkAlone(f *File) error {
	const anyway = "To import only its commands, give it as standard input"
	dir, name := filepath.Dir(f.Name), trimSuffix(filepath.Base(f.Name))
	match := partName.FindStringSubmatch(name)
	for _, path := range manifestsIn(dir) {
		m, err := manifestAt(path)
		if err != nil || !slices.Contains(m.Files(), name) {
			continue
		}
		switch {
		case name != m.Files()[0]:
			return fmt.Errorf("%s is an increment of a multi-part AOF, and lacks the data of the files before it. Import the directory %s instead. %s", f.Name, dir, anyway)
		case len(m.Files()) > 1:
			in.note("%s is only the first file of a multi-part AOF. Later writes are not imported. To get them, import the directory %s.", f.Name, dir)
		}
		return nil
	}
	switch {
	case match == nil:
	case match[1] == "incr.aof":
		return fmt.Errorf("%s is an increment of a multi-part AOF, and lacks the data of its base file. Import the whole appendonlydir, with its manifest. %s", f.Name, anyway)
	default:
		in.note("%s is the base file of a multi-part AOF. Later writes are in its increment files, and are not imported.", f.Name)
	}
	return nil
}

func manifestAt(path string) (aof.Manifest, error) {
	f, err := openFile(path)
	if err != nil {
		return aof.Manifest{}, err
	}
	defer f.close()
	return readManifest(f)
}
