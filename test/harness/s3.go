package harness

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/rondokv/rondo/internal/proc"
)

// S3 is a SeaweedFS server of this test. It listens on loopback only, checks access keys, and has one bucket.
type S3 struct {
	Endpoint             string // a URL
	Bucket               string
	AccessKey, SecretKey string

	t       testing.TB
	place   place
	argv    []string
	master  string // a URL
	client  *minio.Client
	running *proc.Process
}

// StartS3 starts the program in the variable WEED, or weed on PATH, and waits until it stores objects. The server ends with the test.
func StartS3(t testing.TB) *S3 {
	t.Helper()
	weed := os.Getenv("WEED")
	if weed == "" {
		var err error
		if weed, err = exec.LookPath("weed"); err != nil {
			Missing(t, "SeaweedFS (run make backups, or set WEED)")
		}
	}
	s := &S3{t: t, Bucket: "backups", AccessKey: "RONDOTESTACCESSKEY", SecretKey: "rondo-test-secret-key", place: newPlace(t, "s3")}
	config := filepath.Join(s.place.dir, "s3.json")
	users := fmt.Appendf(nil, `{"identities":[{"name":"rondo","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Admin","Read","Write","List"]}]}`, s.AccessKey, s.SecretKey)
	if err := os.WriteFile(config, users, 0o600); err != nil {
		t.Fatal(err)
	}
	s.argv = []string{weed, "-logtostderr", "server", "-dir", s.place.dir, "-ip", "127.0.0.1", "-ip.bind", "127.0.0.1", "-master.telemetry=false",
		"-master.peers", "none", "-master.volumeSizeLimitMB", "1024", "-volume.max", "128", "-volume.minFreeSpace", "0",
		"-s3", "-s3.config", config, "-s3.port.iceberg", "0",
		"-s3.localSocket", filepath.Join(s.place.dir, "s3.sock"), "-filer.localSocket", filepath.Join(s.place.dir, "filer.sock")}
	var ports [4]int // SeaweedFS also uses each port + 10000
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		ports[i] = ReservePort(t)
		s.argv = append(s.argv, "-"+part+".port", strconv.Itoa(ports[i]))
		// No flag moves this socket.
		t.Cleanup(func() { _ = os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%d.sock", part, ports[i]+10000)) })
	}
	s.Endpoint, s.master = "http://"+loopback(ports[0]), "http://"+loopback(ports[1])
	var err error
	if s.client, err = minio.New(loopback(ports[0]), &minio.Options{Creds: credentials.NewStaticV4(s.AccessKey, s.SecretKey, ""), Region: "us-east-1", MaxRetries: 1}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
	s.Start()
	return s
}

// Location returns the location of a repository in the bucket.
func (s *S3) Location(prefix string) string { return "s3://" + s.Bucket + "/" + prefix }

// Env returns the variables with which a node or a command reaches the server.
func (s *S3) Env() []string {
	return []string{"RONDO_BACKUP_ENDPOINT=" + s.Endpoint, "RONDO_BACKUP_ACCESS_KEY=" + s.AccessKey, "RONDO_BACKUP_SECRET_KEY=" + s.SecretKey}
}

// Start runs the server again after Kill, with the same data and ports.
func (s *S3) Start() {
	s.t.Helper()
	var err, last error
	if s.running, err = startProcess(s.place.log, nil, s.argv...); err != nil {
		s.t.Fatal(err)
	}
	// A new SeaweedFS takes its first write at once, but holds later writes for 15 seconds while it waits for more volume servers.
	settled := time.Now().Add(17 * time.Second)
	err = await(s.running, "stored object", func() bool {
		if time.Now().Before(settled) {
			return false
		}
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_ = s.client.MakeBucket(ctx, s.Bucket, minio.MakeBucketOptions{}) // it may exist
		_, last = s.client.PutObject(ctx, s.Bucket, "ready", strings.NewReader("ready"), 5, minio.PutObjectOptions{})
		return last == nil
	})
	if err != nil {
		s.t.Fatalf("SeaweedFS: %v: %v\n%s", err, last, logTail(s.place.log))
	}
}

// Kill ends the server at once (SIGKILL), and waits until it is gone.
func (s *S3) Kill() {
	if s.running != nil && !s.running.Exited() {
		s.running.Kill()
	}
}

// Objects returns the sizes of the objects whose keys begin with prefix.
func (s *S3) Objects(prefix string) map[string]int64 {
	s.t.Helper()
	sizes := map[string]int64{}
	for o := range s.client.ListObjectsIter(context.Background(), s.Bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		if o.Err != nil {
			s.t.Fatal(o.Err)
		}
		sizes[o.Key] = o.Size
	}
	return sizes
}

// FlipByte changes one byte in the middle of an object.
func (s *S3) FlipByte(key string) {
	s.t.Helper()
	o, err := s.client.GetObject(context.Background(), s.Bucket, key, minio.GetObjectOptions{})
	if err != nil {
		s.t.Fatal(err)
	}
	data, err := io.ReadAll(o)
	if err = cmp.Or(err, o.Close()); err != nil {
		s.t.Fatal(err)
	}
	data[len(data)/2] ^= 1
	if _, err := s.client.PutObject(context.Background(), s.Bucket, key, bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{}); err != nil {
		s.t.Fatal(err)
	}
}

// Remove deletes an object.
func (s *S3) Remove(key string) {
	s.t.Helper()
	if err := s.client.RemoveObject(context.Background(), s.Bucket, key, minio.RemoveObjectOptions{}); err != nil {
		s.t.Fatal(err)
	}
}

// Unfinished returns the keys that begin with prefix and have an unfinished multipart upload.
func (s *S3) Unfinished(prefix string) (keys []string) {
	s.t.Helper()
	for u := range s.client.ListIncompleteUploads(context.Background(), s.Bucket, prefix, true) {
		if u.Err != nil {
			s.t.Fatal(u.Err)
		}
		keys = append(keys, u.Key)
	}
	return keys
}

// KeepReclaiming frees the disk space of deleted objects every 20 seconds, until the test ends. It rewrites each volume of 1 GB in which
// more than 30% is deleted. By itself SeaweedFS does that only every quarter of an hour.
func (s *S3) KeepReclaiming() {
	ctx := s.t.Context()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.master+"/vol/vacuum?garbageThreshold=0.3", nil)
	if err != nil {
		s.t.Fatal(err)
	}
	var working sync.WaitGroup
	s.t.Cleanup(working.Wait)
	working.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(20 * time.Second):
			}
			if reply, err := http.DefaultClient.Do(request); err == nil { // the test may have killed the server
				_ = reply.Body.Close()
			}
		}
	})
}
