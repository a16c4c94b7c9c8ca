package objectstore

import (
	"bufio"
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

const (
	// PartBytes is the size above which a file is uploaded in parts. Each worker holds one part in memory.
	PartBytes = 8 << 20
	// maxParts is the limit of S3.
	maxParts     = 10_000
	abortTimeout = 2 * time.Second
)

// Bucket is a Store in S3.
type Bucket struct {
	client *minio.Core
	name   string
	prefix string // empty, or it ends with a slash
	origin origin

	encryption encrypt.ServerSide // may be nil
	patience   time.Duration      // with one request of a multipart upload

	sorts atomic.Bool // a listing has proved that the server sorts its keys
}

// Put implements Store.
func (b *Bucket) Put(ctx context.Context, key string, size int64, r io.Reader) error {
	if size > PartBytes {
		return b.putParts(ctx, b.prefix+key, size, r)
	}
	data := make([]byte, size)
	if err := readPart(r, data, true); err != nil {
		return err
	}
	md, sha := digests(data)
	_, err := b.client.PutObject(ctx, b.name, b.prefix+key, bytes.NewReader(data), size, md, sha,
		minio.PutObjectOptions{DisableContentSha256: true, ServerSideEncryption: b.encryption})
	return b.explain(err)
}

func (b *Bucket) putParts(ctx context.Context, key string, size int64, r io.Reader) (err error) {
	id, err := b.client.NewMultipartUpload(ctx, b.name, key, minio.PutObjectOptions{ServerSideEncryption: b.encryption})
	if err != nil {
		return b.explain(err)
	}
	defer func() {
		if err != nil {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
			defer cancel()
			_ = b.client.AbortMultipartUpload(ctx, b.name, key, id) // or the next Sweep does
		}
	}()
	var parts []minio.CompletePart
	buf := make([]byte, max(PartBytes, size/maxParts+1))
	for left := size; left > 0; {
		data := buf[:min(left, int64(len(buf)))]
		left -= int64(len(data))
		if err := readPart(r, data, left == 0); err != nil {
			return err
		}
		md, sha := digests(data)
		var part minio.ObjectPart
		err := b.continueUpload(ctx, func() (err error) {
			part, err = b.client.PutObjectPart(ctx, b.name, key, id, len(parts)+1, bytes.NewReader(data), int64(len(data)),
				minio.PutObjectPartOptions{Md5Base64: md, Sha256Hex: sha, DisableContentSha256: true})
			return err
		})
		if err != nil {
			return err
		}
		parts = append(parts, minio.CompletePart{PartNumber: len(parts) + 1, ETag: part.ETag})
	}
	return b.continueUpload(ctx, func() error {
		_, err := b.client.CompleteMultipartUpload(ctx, b.name, key, id, parts, minio.PutObjectOptions{})
		return err
	})
}

// continueUpload retries one request of a multipart upload. After retries, the error is transient only if the server has lost the upload: in no other
// case does it help to send the whole file again.
func (b *Bucket) continueUpload(ctx context.Context, request func() error) error {
	var lost error
	err := RetryFor(ctx, b.patience, func() error {
		err := request()
		if minio.ToErrorResponse(err).Code == minio.NoSuchUpload {
			lost, err = err, nil
		}
		return b.explain(err)
	})
	var lasting TransientError
	switch {
	case lost != nil:
		return b.explain(lost)
	case b.patience > 0 && errors.As(err, &lasting):
		return lasting.Cause
	}
	return err
}

// readPart fills data. After the last part r must end without an error.
func readPart(r io.Reader, data []byte, last bool) error {
	if _, err := io.ReadFull(r, data); err != nil || !last {
		return err
	}
	n, err := io.Copy(io.Discard, r)
	if err == nil && n > 0 {
		return fmt.Errorf("got %d bytes too many", n)
	}
	return err
}

// digests returns the checksums with which the server checks a request's body. Buckets with object lock require the MD5.
func digests(data []byte) (md5Base64, sha256Hex string) {
	md, sha := md5.Sum(data), sha256.Sum256(data)
	return base64.StdEncoding.EncodeToString(md[:]), hex.EncodeToString(sha[:])
}

// Get implements Store.
func (b *Bucket) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	body, _, _, err := b.client.GetObject(ctx, b.name, b.prefix+key, minio.GetObjectOptions{})
	if err != nil {
		return nil, b.explain(err)
	}
	return download{body, b}, nil
}

// download is the body of an object, with explained errors.
type download struct {
	io.ReadCloser
	from *Bucket
}

func (d download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) {
		return n, io.EOF
	}
	return n, d.from.explain(err)
}

// Probe implements Store.
func (b *Bucket) Probe(ctx context.Context, key string) error {
	var o minio.GetObjectOptions
	if err := o.SetRange(0, 0); err != nil {
		return err
	}
	body, _, header, err := b.client.GetObject(ctx, b.name, b.prefix+key, o)
	if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return nil // the object is empty
	} else if err != nil {
		return b.explain(err)
	}
	defer body.Close()
	if header.Get("X-Amz-Restore") != "" {
		return ErrArchived
	}
	_, err = io.Copy(io.Discard, io.LimitReader(body, 2)) // reaching the end keeps the connection open
	return b.explain(err)
}

// Remove implements Store.
func (b *Bucket) Remove(ctx context.Context, key string) error {
	// Some servers answer NoSuchKey for an absent key. That is confirmed, because the caller may go on to delete the files that the key names.
	for range 2 {
		if err := b.explain(b.client.RemoveObject(ctx, b.name, b.prefix+key, minio.RemoveObjectOptions{})); !errors.Is(err, ErrAbsent) {
			return err
		}
	}
	return nil
}

// RemoveBatch implements Store.
func (b *Bucket) RemoveBatch(ctx context.Context, keys []string) (left []string) {
	if s3utils.IsGoogleEndpoint(*b.client.EndpointURL()) {
		return keys // the client library would send one request after the other
	}
	objects := make([]minio.ObjectInfo, len(keys))
	for i, key := range keys {
		objects[i].Key = b.prefix + key
	}
	results, err := b.client.RemoveObjectsWithIter(ctx, b.name, slices.Values(objects), minio.RemoveObjectsOptions{})
	if err != nil {
		return keys
	}
	deleted := map[string]bool{}
	for result := range results {
		deleted[result.ObjectName] = result.Err == nil
	}
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return deleted[b.prefix+key] })
}

// Sweep implements Store.
func (b *Bucket) Sweep(ctx context.Context, prefix string, before time.Time) error {
	for key, id := "", ""; ; {
		page, err := b.client.ListMultipartUploads(ctx, b.name, b.prefix+prefix, key, id, "", 1000)
		if err != nil {
			return b.explain(err)
		}
		for _, u := range page.Uploads {
			if !strings.HasPrefix(u.Key, b.prefix+prefix) || !u.Initiated.Before(before) {
				continue
			}
			if err := b.client.AbortMultipartUpload(ctx, b.name, u.Key, u.UploadID); err != nil && minio.ToErrorResponse(err).Code != minio.NoSuchUpload {
				return b.explain(err)
			}
		}
		if !page.IsTruncated || page.NextKeyMarker == key && page.NextUploadIDMarker == id {
			return nil
		}
		key, id = page.NextKeyMarker, page.NextUploadIDMarker
	}
}

// sniffBytes is how much of a reply is searched for the start of a web page.
const sniffBytes = 512

// pageFilter refuses a web page with status 200, such as the maintenance page of a proxy. The client library would take the page for an
// empty listing, or for a successful write or deletion.
type pageFilter struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (f pageFilter) RoundTrip(r *http.Request) (*http.Response, error) {
	reply, err := f.next.RoundTrip(r)
	download := r.Method == http.MethodGet && r.URL.RawQuery == "" // an object may contain any bytes
	if err != nil || download || reply.StatusCode != http.StatusOK || reply.ContentLength == 0 {
		return reply, err
	}
	body := bufio.NewReaderSize(reply.Body, sniffBytes)
	start, err := body.Peek(sniffBytes)
	if bytes.Contains(bytes.ToLower(start), []byte("<html")) { // S3 escapes the brackets in keys
		err = errors.New("the reply is a web page")
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.Join(err, reply.Body.Close())
	}
	reply.Body = struct {
		io.Reader
		io.Closer
	}{body, reply.Body}
	return reply, nil
}
