package objectstore

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
)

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
