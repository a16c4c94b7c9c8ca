package objectstore

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	rolePatience = 2 * time.Second
	// renewalPause is the least time between renewals while the credentials are valid.
	renewalPause = 10 * time.Second
	// expiryMargin is the time that a signed request has to reach S3.
	expiryMargin = 10 * time.Second
)

func (o Options) roleCredentials(ctx context.Context, transport *http.Transport) (*credentials.Credentials, error) {
	// Metadata services use plain HTTP, and a proxy would get the role of its own machine. STS uses TLS, and may need the proxy.
	direct := transport.Clone()
	direct.Proxy = func(r *http.Request) (*url.URL, error) {
		if r.URL.Scheme == "http" {
			return nil, nil
		}
		return transport.Proxy(r)
	}
	iam := &credentials.IAM{Client: &http.Client{Transport: direct, Timeout: dialTimeout}, Region: o.Region}
	creds := credentials.New(&role{fetch: iam.RetrieveWithCredContext, section: o.origin.credentials})
	if o.FailFast {
		return creds, nil
	}
	err := RetryFor(ctx, rolePatience, func() error {
		_, err := creds.GetWithContext(nil)
		if err == nil || os.IsTimeout(errors.Unwrap(err)) { // a second timeout would outlast the wait of the leading node
			return err
		}
		return TransientError{Cause: err}
	})
	return creds, err
}

// role provides the credentials of an instance role. It renews them in the background, so a slow or failing metadata service affects no request
// until they expire. The client library calls it under a mutex.
type role struct {
	fetch   func(*credentials.CredContext) (credentials.Value, error)
	section section

	held    credentials.Value
	renewAt time.Time
	pending chan renewal // nil unless a renewal is under way. The timeout of fetch ends its goroutine
}

type renewal struct {
	value credentials.Value
	err   error
}

// IsExpired turns the library's own cache off.
func (*role) IsExpired() bool { return true }

func (r *role) Retrieve() (credentials.Value, error) { return r.RetrieveWithCredContext(nil) }

func (r *role) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	if len(r.pending) > 0 {
		_ = r.awaitRenewal() // a failed renewal is repeated, and reported once the credentials have expired
	}
	valid := time.Until(r.held.Expiration) > expiryMargin
	if r.pending == nil && (!valid || time.Now().After(r.renewAt)) {
		result := make(chan renewal, 1)
		r.pending = result
		go func() {
			value, err := r.fetch(c)
			result <- renewal{value, err}
		}()
	}
	if valid {
		return r.held, nil
	}
	err := r.awaitRenewal()
	if request := (*url.Error)(nil); errors.As(err, &request) {
		err = request.Err // without the URL, which may be a secret of the container
	}
	if err != nil {
		return credentials.Value{}, roleError{err, r.section}
	}
	return r.held, nil
}

// awaitRenewal also plans the next renewal, after four fifths of the life of new credentials.
func (r *role) awaitRenewal() error {
	got, wait := <-r.pending, renewalPause
	if got.err == nil {
		r.held, wait = got.value, max(wait, time.Until(got.value.Expiration)/5*4)
	}
	r.pending, r.renewAt = nil, time.Now().Add(wait)
	return got.err
}

// roleError is a failure of the instance role. Credentials expire, so any request to S3 can end with it.
type roleError struct {
	cause   error
	section section
}

func (e roleError) Unwrap() error { return e.cause }
func (e roleError) Error() string {
	return fmt.Sprintf("got no S3 credentials from the instance role (%v): check that this machine has a role, or turn %s.instance-role off", e.cause, e.section)
}
