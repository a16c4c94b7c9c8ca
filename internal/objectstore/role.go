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

const rolePatience = 2 * time.Second

func (o Options) roleCredentials(ctx context.Context, transport *http.Transport) (*credentials.Credentials, error) {
	// Metadata services use plain HTTP, and a proxy would get the role of its own machine. STS uses TLS, and may need the proxy.
	direct := transport.Clone()
	direct.Proxy = func(r *http.Request) (*url.URL, error) {
		if r.URL.Scheme == "http" {
			return nil, nil
		}
		return transport.Proxy(r)
	}
	creds := credentials.New(role{&credentials.IAM{Client: &http.Client{Transport: direct, Timeout: dialTimeout}, Region: o.Region}})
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

// role marks the failures of an instance role. Credentials expire, so any request to S3 can end with such a failure.
type role struct{ *credentials.IAM }

func (r role) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	v, err := r.IAM.RetrieveWithCredContext(c)
	if request := (*url.Error)(nil); errors.As(err, &request) {
		err = request.Err // without the URL, which may be a secret of the container
	}
	if err != nil {
		return v, roleError{err}
	}
	return v, nil
}

type roleError struct{ cause error }

func (e roleError) Unwrap() error { return e.cause }
func (e roleError) Error() string {
	return fmt.Sprintf("got no S3 credentials from the instance role (%v): check that this machine has a role, or turn backup.instance-role off", e.cause)
}
