package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
)

// ErrShort reports that a file ends before the requested bytes do.
var ErrShort = errors.New("the file is too short")

// ReadAt fills p, which must not be empty. It returns ErrAbsent or ErrShort only if the S3 server itself says so.
func (b *Bucket) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	var o minio.GetObjectOptions
	if err := o.SetRange(offset, offset+int64(len(p))-1); err != nil {
		return err
	}
	body, info, header, err := b.client.GetObject(ctx, b.name, b.prefix+key, o)
	switch reply := minio.ToErrorResponse(err); {
	case reply.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return ErrShort
	case err != nil:
		return b.explain(err)
	}
	defer body.Close()
	if err := checkRange(header.Get("Content-Range"), info, offset, offset+int64(len(p))); err != nil {
		return err
	}
	_, err = io.ReadFull(body, p)
	return b.explain(err)
}

// checkRange returns nil if a reply has the bytes from lo up to, but without, hi.
func checkRange(contentRange string, info minio.ObjectInfo, lo, hi int64) error {
	whole := contentRange == ""
	switch end := lo + info.Size; {
	case strings.HasPrefix(contentRange, fmt.Sprintf("bytes %d-%d/", lo, hi-1)), whole && lo == 0 && end == hi:
		return nil
	case end < hi && contentRange == fmt.Sprintf("bytes %d-%d/%d", lo, end-1, end), whole && info.Size == 0 && info.ETag != "":
		return ErrShort
	}
	return errors.New("the S3 server does not return the requested range of bytes: check that no proxy drops the Range header")
}

// ReadAt fills p. It returns ErrAbsent or ErrShort if the bytes do not exist.
func (d Directory) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	f, err := d.open(ctx, key)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.ReadAt(p, offset)
	if errors.Is(err, io.EOF) {
		return ErrShort
	}
	return err
}
