package objectstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/conf"
)

// faultyS3 starts a server that accepts all uploads, and returns its options. fault returns the status and the code of an error, or 0.
func faultyS3(t *testing.T, fault func(*http.Request) (int, string)) Options {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		status, code := fault(r)
		switch {
		case status != 0:
			if code == "AuthorizationHeaderMalformed" {
				w.Header().Set("X-Amz-Bucket-Region", "eu-west-1")
			}
			w.WriteHeader(status)
			_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
		case r.Method == http.MethodPost:
			_, _ = io.WriteString(w, "<Result><Bucket>bucket</Bucket><UploadId>1</UploadId></Result>")
		case r.Method == http.MethodGet:
			new(versionOnly).ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return Options{Endpoint: server.URL, Region: "r", AccessKey: "a", SecretKey: "s"}
}

// The first request asks for the region. The client library does not repeat that request after a plain status.
func TestOpenRetriesAndLearnsTheRegion(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	o := faultyS3(t, func(r *http.Request) (int, string) {
		n := requests.Add(1)
		switch {
		case n == 1:
			return http.StatusRequestTimeout, ""
		case r.URL.Query().Has("location"):
			return http.StatusForbidden, "AccessDenied"
		case !strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/"):
			return http.StatusBadRequest, "AuthorizationHeaderMalformed"
		}
		return 0, ""
	})
	o.Region = ""
	must(openWithin(t.Context(), Patience, "s3://bucket", o))
}

func TestFileIsSentAgainOnlyIfItsUploadIsLost(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status               int
		code                 string
		failures, firstParts int64
	}{{503, "SlowDown", clientAttempts, 1}, {404, "NoSuchUpload", 1, 2}} {
		var first, second atomic.Int64
		o := faultyS3(t, func(r *http.Request) (int, string) {
			switch r.URL.Query().Get("partNumber") {
			case "1":
				first.Add(1)
			case "2":
				second.Add(1)
				if second.Load() <= c.failures {
					return c.status, c.code
				}
			}
			return 0, ""
		})
		b, data := must(Connect(t.Context(), "s3://bucket", o)), make([]byte, PartBytes+1)
		check(t, Retry(t.Context(), func() error { return b.Put(t.Context(), "file", int64(len(data)), bytes.NewReader(data)) }))
		if first.Load() != c.firstParts {
			t.Errorf("%s: the first part was sent %d times", c.code, first.Load())
		}
	}
}

func TestUploadsAskForEncryption(t *testing.T) {
	o := faultyS3(t, func(r *http.Request) (int, string) {
		const header = "X-Amz-Server-Side-Encryption"
		asks := r.Header.Get(header) == "aws:kms" && r.Header.Get(header+"-Aws-Kms-Key-Id") == "key"
		if asks == r.URL.Query().Has("uploadId") { // only the request that creates an object has the headers
			return http.StatusForbidden, "AccessDenied"
		}
		return 0, ""
	})
	o.Encryption, o.KMSKey = conf.EncryptionKMS, "key"
	b := must(Connect(t.Context(), "s3://bucket", o))
	for _, size := range []int64{1, PartBytes + 1} {
		check(t, b.Put(t.Context(), "file", size, bytes.NewReader(make([]byte, size))))
	}
}

func TestVirtualHost(t *testing.T) {
	c := conf.Config{BackupEndpoint: "https://s3.invalid", BackupRegion: "r", BackupAccessKey: "a", BackupSecretKey: "s", BackupVirtualHost: true}
	b := must(Connect(t.Context(), "s3://bucket", OptionsOf(c, nil)))
	u := must(b.client.PresignedGetObject(t.Context(), b.name, "file", Patience, nil)) // sends no request
	if u.Host != "bucket.s3.invalid" || u.Path != "/file" {
		t.Error(u)
	}
}

func TestRepliesOfAProxySayNothingAboutKeys(t *testing.T) {
	t.Parallel()
	const page = "<!DOCTYPE html>\n<HTML><body>Back soon</body></HTML>"
	for _, c := range []struct {
		status int
		body   string
	}{{404, "404 page not found\n"}, {404, ""}, {404, page}, {200, page}} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		t.Cleanup(server.Close)
		b := must(Connect(t.Context(), "s3://bucket", Options{Endpoint: server.URL, Region: "r", AccessKey: "a", SecretKey: "s"}))
		for name, request := range map[string]func(context.Context) error{
			"get":    func(ctx context.Context) error { _, err := b.Get(ctx, "key"); return err },
			"list":   func(ctx context.Context) error { _, err := b.List(ctx, "dir"); return err },
			"read":   func(ctx context.Context) error { return b.ReadAt(ctx, "key", make([]byte, 1), 0) },
			"put":    func(ctx context.Context) error { return b.Put(ctx, "key", 1, strings.NewReader("x")) },
			"remove": func(ctx context.Context) error { return b.Remove(ctx, "key") },
		} {
			t.Run(fmt.Sprint(name, c.status), func(t *testing.T) {
				t.Parallel() // the client library retries some requests
				if err := request(t.Context()); err == nil || errors.Is(err, ErrAbsent) || c.status == 404 && !IsTransient(err) {
					t.Errorf("the reply %q gives the error %v", c.body, err)
				}
			})
		}
	}
}

func TestRemoveConfirmsThatAKeyIsAbsent(t *testing.T) {
	var requests atomic.Int64
	b := must(Connect(t.Context(), "s3://bucket", faultyS3(t, func(*http.Request) (int, string) {
		requests.Add(1)
		return http.StatusNotFound, "NoSuchKey"
	})))
	check(t, b.Remove(t.Context(), "key"))
	if requests.Load() != 2 {
		t.Errorf("%d requests", requests.Load())
	}
}

func bucketAt(t *testing.T, serve http.HandlerFunc) *Bucket {
	server := httptest.NewServer(serve)
	t.Cleanup(server.Close)
	return must(Connect(t.Context(), "s3://bucket/p", Options{Endpoint: server.URL, Region: "r", AccessKey: "a", SecretKey: "s"}))
}

func TestBatchReturnsEveryKeyThatIsNotConfirmed(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, left string
	}{
		{200, "<DeleteResult><Deleted><Key>p/a</Key></Deleted><Error><Key>p/b</Key><Code>AccessDenied</Code></Error></DeleteResult>", "b c"},
		{200, "", "a b c"},
		{501, "<Error><Code>NotImplemented</Code></Error>", "a b c"},
	} {
		b := bucketAt(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		})
		if left := b.RemoveBatch(t.Context(), []string{"a", "b", "c"}); strings.Join(left, " ") != c.left {
			t.Errorf("the reply %q leaves %q", c.body, left)
		}
	}
}

func TestProbeFindsArchivedObjects(t *testing.T) {
	b := bucketAt(t, func(w http.ResponseWriter, r *http.Request) {
		switch path.Base(r.URL.Path) {
		case "archived":
			http.Error(w, "<Error><Code>InvalidObjectState</Code></Error>", http.StatusForbidden)
			return
		case "empty":
			http.Error(w, "<Error><Code>InvalidRange</Code></Error>", http.StatusRequestedRangeNotSatisfiable)
			return
		case "thawed":
			w.Header().Set("X-Amz-Restore", `ongoing-request="false", expiry-date="Fri, 21 Dec 2012 00:00:00 GMT"`)
		}
		new(versionOnly).ServeHTTP(w, r)
	})
	for key, want := range map[string]error{"plain": nil, "empty": nil, "archived": ErrArchived, "thawed": ErrArchived} {
		if err := b.Probe(t.Context(), key); !errors.Is(err, want) {
			t.Errorf("%s: %v", key, err)
		}
	}
}
