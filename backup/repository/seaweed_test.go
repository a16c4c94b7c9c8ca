//go:build blackbox

package repository

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/storetest"
)

func TestBucketStore(t *testing.T) {
	s3 := harness.StartS3(t)
	o := Options{S3: objectstore.Options{Endpoint: s3.Endpoint, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey}}
	b := must(objectstore.Connect(t.Context(), s3.Location("a/b"), o.S3))
	storetest.Run(t, b)

	// A node that is killed leaves its parts behind. A sweep deletes them, and leaves other prefixes alone.
	ctx := t.Context()
	name, _, _ := strings.Cut(strings.TrimPrefix(s3.Location("a"), "s3://"), "/")
	client := must(minio.NewCore(strings.TrimPrefix(s3.Endpoint, "http://"), &minio.Options{Creds: credentials.NewStaticV4(s3.AccessKey, s3.SecretKey, "")}))
	for _, key := range []string{"a/b/files/00/x", "other/files/00/x"} {
		must(client.NewMultipartUpload(ctx, name, key, minio.PutObjectOptions{}))
	}
	check(t, b.Sweep(ctx, filesDir+"/", time.Now().Add(time.Hour)))
	if left := must(client.ListMultipartUploads(ctx, name, "", "", "", "", 10)).Uploads; len(left) != 1 || left[0].Key != "other/files/00/x" {
		t.Errorf("left: %+v", left)
	}

	if _, err := Open(t.Context(), s3.Location("empty"), o); !errors.Is(err, ErrNoRepository) {
		t.Errorf("an empty prefix: %v", err)
	}
	_, err := Create(t.Context(), "s3://no-such-bucket/x", o)
	wantError(t, err, "the bucket no-such-bucket does not exist")
	o.S3.SecretKey = "wrong"
	_, err = Create(t.Context(), s3.Location("x"), o)
	wantError(t, err, "credentials")
}

// Servers differ in how they start a listing after a key that does not exist, or is in a subdirectory.
func TestBucketStoreListsSegments(t *testing.T) {
	ctx, s3 := t.Context(), harness.StartS3(t)
	r := must(Create(ctx, s3.Location("a/b"), Options{S3: objectstore.Options{Endpoint: s3.Endpoint, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey}}))
	nodes := []object.NodeID{1, 2, 3}
	for _, node := range nodes {
		for n := range uint64(5) {
			must(r.PutSegment(ctx, "a", archive.Segment{Node: node, Number: n + 1, Earlier: object.HLC(10 * n)}, nil))
		}
	}
	if got := must(r.listedNodes(ctx, "a")); !slices.Equal(got, nodes) {
		t.Errorf("the nodes are %v", got)
	}
	chosen := must(r.Segments(ctx, Backup{Ring: "a"}, Point{Replayed: archive.Period{From: 25, To: 99}, Counts: map[object.NodeID]uint64{2: 5}}))
	if len(chosen) != 3 || chosen[0].Number != 3 {
		t.Errorf("the segments are %v", chosen)
	}
}
