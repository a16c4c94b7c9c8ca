package objectstore

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/conf"
)

// versionOnly is an S3 server that has only the version of a repository. It notes the last signature.
type versionOnly struct{ signature atomic.Value }

func (v *versionOnly) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v.signature.Store(r.Header.Get("Authorization"))
	w.Header().Set("Last-Modified", time.Unix(0, 0).UTC().Format(http.TimeFormat))
	_, _ = io.WriteString(w, `{"version":1}`)
}

func TestErrorsNameTheCauseAndNoSetting(t *testing.T) {
	for _, c := range []struct {
		status     int
		code, want string
	}{
		{403, "InvalidAccessKeyId", "rejects the credentials"}, {403, "AccessDenied", "denies access"}, {404, "NoSuchBucket", "bucket bucket does not exist"},
		{507, "XMinioStorageFull", "storage is full"}, {403, "QuotaExceeded", "storage is full"}, {500, "InternalError", "free disk space"},
		{400, "AuthorizationHeaderMalformed", "another region"}, {418, "the-region is wrong", "status 418"}, {0, "", "unreachable (connection refused)"},
		{401, "Unauthorized", "check the access key"}, {400, "IllegalLocationConstraintException", "check backup.region"},
		{400, "KMS.DisabledException", "kms:Decrypt"}, {403, "InvalidObjectState", ErrArchived.Error()},
		{403, "RetentionPolicyNotMet", ErrRetained.Error()}, {400, "SomethingNew", "(SomethingNew): look up that code"},
		{451, "InvalidRequestForLegalReasons", ErrRetained.Error()},
		{409, "ObjectLockedByBucketPolicy", ErrRetained.Error()}, {403, "RetentionRuleViolation", ErrRetained.Error()},
	} {
		t.Run(c.want, func(t *testing.T) {
			t.Parallel() // some errors are retried
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.WriteHeader(c.status)
				_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s %s</Message></Error>", c.code, r.Host, r.Header.Get("Authorization"))
			}))
			if c.status == 0 {
				server.Close()
			}
			_, err := open(t.Context(), "s3://bucket/x", Options{Endpoint: server.URL, Region: "the-region", AccessKey: "the-access", SecretKey: "the-secret"})
			if wantError(t, err, c.want); strings.Contains(err.Error(), "the-") || strings.Contains(err.Error(), "127.0.0.1") {
				t.Errorf("a setting is shown: %v", err)
			}
			server.Close()
		})
	}
}

func TestHostsOfAmazon(t *testing.T) {
	const private = "bucket.vpce-1a2b.s3.eu-west-1.vpce.amazonaws.com"
	for _, c := range []struct{ bucket, endpoint, region, want string }{
		{"name", "", "eu-west-1", "name.s3.eu-west-1.amazonaws.com"},
		{"name", "", "ap-southeast-6", "name.s3.ap-southeast-6.amazonaws.com"},
		{"name", "", "xx-future-1", "name.s3.xx-future-1.amazonaws.com"},
		{"name", "", "cn-north-1", "name.s3.cn-north-1.amazonaws.com.cn"},
		{"name", "https://s3.eu-west-1.amazonaws.com", "", "name.s3.eu-west-1.amazonaws.com"},
		{"name", "https://s3.xx-future-1.amazonaws.com", "", "name.s3.xx-future-1.amazonaws.com"},
		{"name", "https://s3.dualstack.xx-future-1.amazonaws.com", "xx-future-1", "name.s3.dualstack.xx-future-1.amazonaws.com"},
		{"name", "https://" + private, "eu-west-1", "name." + private},
		{"name", "https://s3.invalid", "eu-west-1", "s3.invalid"},
		{"a.dot", "", "ap-southeast-6", "s3.ap-southeast-6.amazonaws.com"},
		{"a.dot", "https://s3.dualstack.eu-west-1.amazonaws.com", "", "s3.dualstack.eu-west-1.amazonaws.com"},
	} {
		b := must(Connect(t.Context(), "s3://"+c.bucket, Options{Endpoint: c.endpoint, Region: c.region, AccessKey: "a", SecretKey: "s"}))
		must(b.client.GetCreds()) // the library does not wait for credentials with an ended context
		ended, cancel := context.WithCancel(t.Context())
		cancel() // signing needs no request, and so none can be sent by mistake
		if u := must(b.client.PresignedGetObject(ended, b.name, "file", Patience, nil)); u.Host != c.want {
			t.Errorf("%+v: the host is %s", c, u.Host)
		}
	}
}

func useMetadataService(t *testing.T, mock string) {
	// The client library reads these variables itself, and prefers the first two to the mock.
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", "")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "")
	t.Setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", mock)
}

func TestInstanceRoleIsRetriedAndNamesTheCause(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var asked atomic.Int64
	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		if asked.Load() == 2 {
			cancel()
		}
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer metadata.Close()
	useMetadataService(t, metadata.URL)
	proxied := &http.Transport{Proxy: func(*http.Request) (*url.URL, error) { return nil, errors.New("sent to the proxy") }}
	_, err := Options{}.roleCredentials(ctx, proxied)
	wantError(t, err, "429")
	if asked.Load() != 2 {
		t.Errorf("asked %d times", asked.Load())
	}
	b := must(Connect(t.Context(), "s3://bucket", Options{Endpoint: metadata.URL, Region: "r", InstanceRole: true, FailFast: true}))
	_, err = b.Get(t.Context(), "file")
	wantError(t, err, "instance role (429")
}

func TestSourcesOfCredentials(t *testing.T) {
	s3 := new(versionOnly)
	server := httptest.NewServer(s3)
	defer server.Close()
	var asked atomic.Int64
	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		_, _ = io.WriteString(w, `{"AccessKeyId":"role","SecretAccessKey":"s","Token":"t","Expiration":"2100-01-01T00:00:00Z"}`)
	}))
	defer metadata.Close()
	useMetadataService(t, metadata.URL)
	home := t.TempDir()
	check(t, os.Mkdir(home+"/.aws", 0o700))
	check(t, os.WriteFile(home+"/.aws/credentials", []byte("[default]\naws_access_key_id=file\naws_secret_access_key=s\n[p]\naws_access_key_id=profile\naws_secret_access_key=s\n"), 0o600))
	variables := []string{"HOME=" + home, "AWS_ACCESS_KEY_ID=variable", "AWS_SECRET_ACCESS_KEY=s"}
	for _, c := range []struct {
		settings conf.Config
		env      []string
		want     string
	}{
		{env: []string{"HOME=" + t.TempDir()}},
		{env: variables[:1], want: "file"},
		{env: []string{variables[0], "AWS_PROFILE=p"}, want: "profile"},
		{env: variables, want: "variable"},
		{settings: conf.Config{BackupAccessKey: "setting", BackupSecretKey: "s"}, env: variables, want: "setting"},
		{settings: conf.Config{BackupInstanceRole: true}, env: variables, want: "role"},
	} {
		_, err := open(t.Context(), "s3://bucket/x", OptionsOf(c.settings, append([]string{"AWS_ENDPOINT_URL=" + server.URL, "AWS_REGION=r"}, c.env...)))
		if c.want == "" {
			wantError(t, err, "there are no S3 credentials")
		} else if got, _ := s3.signature.Load().(string); err != nil || !strings.Contains(got, "Credential="+c.want+"/") {
			t.Errorf("%s: %q, %v", c.want, got, err)
		}
		if (asked.Load() > 0) != c.settings.BackupInstanceRole {
			t.Errorf("%s: the metadata service was asked %d times", c.want, asked.Load())
		}
	}
}

func TestCertificateOfTheEndpoint(t *testing.T) {
	server := httptest.NewUnstartedServer(new(versionOnly))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	o := Options{Endpoint: server.URL, Region: "r", AccessKey: "a", SecretKey: "s"}
	_, err := open(t.Context(), "s3://bucket", o)
	wantError(t, err, "is not trusted")
	o.CAFile = filepath.Join(t.TempDir(), "ca.crt")
	_, err = open(t.Context(), "s3://bucket", o)
	wantError(t, err, "backup.ca or AWS_CA_BUNDLE: no such file")
	check(t, os.WriteFile(o.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	must(open(t.Context(), "s3://bucket", o))
}
