//go:build blackbox

package upgrade

import (
	"archive/tar"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
)

// release is a commit that writes a store format.
type release struct {
	format int
	commit string
}

func releases() []release {
	return []release{
		{1, "933ea77"}, {2, "607398c"}, {3, "c0c2524"}, {4, "cb618e26"}, {5, "a5cd2778"}, {6, "a753ab6c"}, {7, "84e01ebe"},
		{8, "010f5807"}, {9, "5d5230d2"}, {10, "981b82ce"}, {11, "41b0ddc7"}, {12, "f3f76b0d"}, {13, "8cd55516"},
		{14, "6b5f5ffb"}, {15, "ba8e1206"}, {16, "67accb8a"},
	}
}

// clusterReleases are the releases of which testdata has a cluster of makeCluster.
func clusterReleases() []release {
	return []release{release02(), release03(), release04(), release05(), release06(), release07()}
}

func release02() release { return releases()[2] }
func release03() release { return releases()[7] }
func release04() release { return releases()[10] }
func release05() release { return releases()[11] }
func release06() release { return releases()[12] }
func release07() release { return releases()[13] }
func release08() release { return releases()[14] }
func release09() release { return releases()[15] }

func (r release) standalone() string { return fmt.Sprintf("format%d", r.format) }
func (r release) cluster() string    { return "cluster-" + r.commit }

// clusterFlags have a name that keeps the gossip of other tests away, which may have got the ports that the directories remember.
func (r release) clusterFlags() []string { return append(patient(), "--cluster.name", r.cluster()) }

// binary returns the release's build for a generator. Without UPGRADE_OLD_BUILDS, it skips the test.
func (r release) binary(t *testing.T) string {
	dir := os.Getenv("UPGRADE_OLD_BUILDS")
	if dir == "" {
		t.Skip("needs UPGRADE_OLD_BUILDS: see testdata/README.md")
	}
	return filepath.Join(dir, "rondo-"+r.commit)
}

// contents describe the data of a fixture.
type contents struct {
	records
	Keys      int64 // DBSIZE
	UnixMilli int64 `json:",omitempty"` // in a restorable range: the time at which the cluster had these contents
}

func archivePath(name string) string { return filepath.Join("testdata", name+".tar.zst") }

// unpack returns a new directory with the files of an archive.
func unpack(t *testing.T, name string) (dir string) {
	packed, err := os.ReadFile(archivePath(name))
	harness.Must(t, err)
	plain, err := zstd.NewReader(bytes.NewReader(packed))
	harness.Must(t, err)
	defer plain.Close()
	dir = t.TempDir()
	for files := tar.NewReader(plain); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		harness.Must(t, err)
		data, err := io.ReadAll(files)
		harness.Must(t, err)
		path := filepath.Join(dir, h.Name)
		harness.Must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)))
	}
}

func pack(t *testing.T, name, dir string) {
	var packed bytes.Buffer
	plain, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(64<<20))
	harness.Must(t, err)
	files := tar.NewWriter(plain)
	harness.Must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, path))
		harness.Must(t, errors.Join(err, files.WriteHeader(&tar.Header{Name: path, Mode: 0o600, Size: int64(len(data))})))
		_, err = files.Write(data)
		return err
	}))
	harness.Must(t, errors.Join(files.Close(), plain.Close()))
	harness.Must(t, os.WriteFile(archivePath(name), packed.Bytes(), 0o644))
}

func loadContents(t *testing.T, path string) (c contents) {
	text, err := os.ReadFile(path)
	harness.Must(t, cmp.Or(err, json.Unmarshal(text, &c)))
	for _, l := range c.Ledgers {
		for _, k := range kinds() {
			if strings.HasPrefix(l.Key, "{"+k.name+":") {
				l.kind = k
			}
		}
	}
	return c
}

func (c *contents) save(t *testing.T, path string) {
	text, err := json.Marshal(c)
	harness.Must(t, cmp.Or(err, os.WriteFile(path, text, 0o600)))
}

// writeSmallKeys writes a small key of each type, and some keys in transactions.
func writeSmallKeys(t *testing.T, n *harness.Node) *records {
	data := &records{Accounts: newAccounts(4), Groups: newGroups(1)}
	for _, k := range kinds() {
		data.Ledgers = append(data.Ledgers, newLedger(k, "small"))
	}
	writeMore(t, n, data)
	return data
}

// writeMore changes all keys of some records through a node.
func writeMore(t *testing.T, n *harness.Node, data *records) {
	t.Helper()
	ctx, c := t.Context(), connect(t, n, 0)
	harness.Must(t, data.fill(ctx, c, 10))
	for _, a := range data.Accounts {
		harness.Must(t, a.transfer(ctx, c, inMulti))
	}
	for _, g := range data.Groups {
		harness.Must(t, g.overwrite(ctx, c))
	}
}

// writeAllKinds writes a small and a large key of each type that a release has.
func writeAllKinds(t *testing.T, r release, c *redis.Client) (data contents) {
	for _, k := range kinds() {
		if k.format > r.format {
			continue
		}
		small, large := newLedger(k, "small"), newLedger(k, "long")
		harness.Must(t, small.fill(t.Context(), c, 10))
		data.Ledgers = append(data.Ledgers, small)
		if !k.small {
			harness.Must(t, large.fill(t.Context(), c, longItems))
			data.Ledgers = append(data.Ledgers, large)
		}
	}
	return data
}
