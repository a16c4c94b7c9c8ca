package dumpfile

import (
	"bufio"
	"compress/bzip2"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/mikelolasagasti/xz"
	"github.com/pierrec/lz4/v4"
)

// maxWindowBytes is enough for zstd --ultra -22, zstd --long and xz -9. The other formats have small windows by design.
const maxWindowBytes = 128 << 20

var bzip2Start = regexp.MustCompile(`^BZh[1-9]`)

// envelopeLen returns the length of the header that Valkey puts before the frame of a compressed snapshot, or 0. It has "VCS" and a byte
// each for its version, the codec, flags and the kind of content. The frame and its content identify themselves.
func envelopeLen(head []byte) int {
	const length = 7
	if len(head) > length && string(head[:4]) == "VCS\x01" {
		return length
	}
	return 0
}

// compressionOf names the compression of a file that begins with head; empty for none.
func compressionOf(head []byte) string {
	head = head[envelopeLen(head):]
	switch start := string(head[:min(len(head), 6)]); {
	case strings.HasPrefix(start, "\x1f\x8b"):
		return "gzip"
	case strings.HasPrefix(start, "\x28\xb5\x2f\xfd"), strings.HasPrefix(start, "\x50\x2a\x4d\x18"): // pzstd begins with a skippable frame
		return "zstd"
	case bzip2Start.MatchString(start):
		return "bzip2"
	case start == "\xfd7zXZ\x00":
		return "xz"
	case strings.HasPrefix(start, "\x04\x22\x4d\x18"), strings.HasPrefix(start, "\x02\x21\x4c\x18"): // the second is lz4 -l
		return "lz4"
	}
	return ""
}

// decompressor explains the errors of a decoder, and repeats the first one.
type decompressor struct {
	format  string
	decoder io.Reader
	release func()
	err     error
}

func newDecompressor(format string, r *bufio.Reader) (*decompressor, error) {
	d := &decompressor{format: format, release: func() {}}
	var err error
	switch format {
	case "gzip":
		d.decoder, err = gzip.NewReader(r)
	case "zstd":
		var z *zstd.Decoder
		if z, err = zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindowBytes), zstd.WithDecoderMaxMemory(maxWindowBytes)); err == nil {
			d.decoder, d.release = z, z.Close
		}
	case "bzip2":
		d.decoder = bzip2.NewReader(r)
	case "xz":
		d.decoder, err = xz.NewReader(r, maxWindowBytes)
	case "lz4":
		d.decoder = lz4.NewReader(r)
	}
	if err != nil {
		return nil, d.explain(err)
	}
	return d, nil
}

func (d *decompressor) Read(p []byte) (n int, err error) {
	if d.err == nil {
		n, d.err = d.decoder.Read(p)
		if d.err != nil && d.err != io.EOF { //nolint:errorlint // a wrapped io.EOF is not a clean end
			d.err = d.explain(d.err)
		}
	}
	return n, d.err
}

// explain does not wrap err: the reader of the content must not take it for the end of the content.
func (d *decompressor) explain(err error) error {
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, xz.ErrBuf):
		return fmt.Errorf("the %s data is truncated. Copy the file again", d.format)
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded), errors.Is(err, xz.ErrMemlimit):
		return fmt.Errorf("the %s data needs a window of more than %d MiB. Decompress the file first", d.format, maxWindowBytes>>20)
	}
	return errors.New("cannot decompress the " + d.format + " data: " + err.Error())
}
