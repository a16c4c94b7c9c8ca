//go:build blackbox

package repository

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/cmd/internal/blackbox/harness"
)

func TestBucketStore(t *testing.T) {
	s3 := harness.StartS3(t)
	o := Options{Endpoint: s3.Endpoint, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey}
	testStore(t, must(connect(s3.Location("a/b"), o)))

	if _, err := Open(t.Context(), s3.Location("empty"), o); !errors.Is(err, ErrNoRepository) {
		t.Errorf("an empty prefix: %v", err)
	}
	_, err := Create(t.Context(), "s3://no-such-bucket/x", o)
	wantError(t, err, "the bucket no-such-bucket does not exist")
	o.SecretKey = "wrong"
	_, err = Create(t.Context(), s3.Location("x"), o)
	wantError(t, err, "credentials")
}
