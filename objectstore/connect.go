package objectstore

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	amazon      = "https://s3.amazonaws.com"
	dialTimeout = 3 * time.Second
	// stallTimeout is how long a connection may move no byte.
	stallTimeout = 30 * time.Second
	// clientAttempts is how often the client library tries a request, within about a second. The library also needs an attempt to learn the
	// bucket's region. Longer outages are left to Retry.
	clientAttempts  = 3
	idleConnections = 16
)

// Connect returns the store of an s3:// location. It sends no request to S3.
func Connect(ctx context.Context, location string, o Options) (*Bucket, error) {
	name, prefix, _ := strings.Cut(strings.TrimPrefix(location, "s3://")+"/", "/")
	setting := o.origin.endpoint.orVariable("endpoint", "AWS_ENDPOINT_URL")
	endpoint, ok := conf.Endpoint(cmp.Or(o.Endpoint, amazon))
	if !ok {
		return nil, errors.New("the S3 endpoint must be a URL without a user or a path: check " + setting)
	}
	transport, err := o.transport()
	if err != nil {
		return nil, err
	}
	creds, err := o.credentials(ctx, transport)
	if err != nil {
		return nil, err
	}
	encryption, err := o.encryption()
	if err != nil {
		return nil, err
	}
	options := minio.Options{Creds: creds, Secure: endpoint.Scheme == "https", Region: o.Region, Transport: pageFilter{transport}, MaxRetries: clientAttempts}
	if o.VirtualHost {
		options.BucketLookup = minio.BucketLookupDNS
	}
	client, err := minio.NewCore(endpoint.Host, &options)
	if err != nil {
		return nil, errors.New("the S3 endpoint has no valid host name: check " + setting)
	}
	pinHost(client.Client, name, o.Region)
	b := &Bucket{client: client, name: name, prefix: prefix, origin: o.origin, encryption: encryption}
	if !o.FailFast {
		b.patience = Patience
	}
	return b, nil
}

// ordinaryRegion matches the regions of Amazon whose host is s3.REGION.amazonaws.com, and those of China.
var ordinaryRegion = regexp.MustCompile(`^[a-z]{2}-[a-z]+-[0-9]+$`)

// pinHost keeps the client library from replacing a host of Amazon. The library would take a dual-stack host from its table of regions,
// which a private endpoint does not serve, and the host of us-east-1 for a region that is newer than the table.
func pinHost(client *minio.Client, bucket, region string) {
	endpoint := *client.EndpointURL()
	client.SetS3EnableDualstack(strings.Contains(endpoint.Host, "dualstack"))
	// The library's only way to fix the host is its setting for transfer acceleration, which does nothing else. It ignores that setting
	// for other providers, and refuses it for a bucket with a dot.
	switch {
	case strings.Contains(bucket, "."), s3utils.IsAmazonExpressRegionalEndpoint(endpoint): // a directory bucket has the host of its zone
	case s3utils.GetRegionFromURL(endpoint) != "":
		client.SetS3TransferAccelerate(endpoint.Host)
	case ordinaryRegion.MatchString(region) && !strings.HasPrefix(region, "cn-"):
		client.SetS3TransferAccelerate("s3." + region + ".amazonaws.com")
	}
}

// encryption returns nil if the bucket's default applies.
func (o Options) encryption() (encrypt.ServerSide, error) {
	switch {
	case o.Encryption == conf.EncryptionS3:
		return encrypt.NewSSE(), nil
	case o.Encryption == conf.EncryptionKMS || o.KMSKey != "":
		return encrypt.NewSSEKMS(o.KMSKey, nil)
	}
	return nil, nil
}

func (o Options) credentials(ctx context.Context, transport *http.Transport) (*credentials.Credentials, error) {
	switch {
	case o.InstanceRole:
		return o.roleCredentials(ctx, transport)
	case o.AccessKey != "" && o.SecretKey != "":
		return credentials.NewStaticV4(o.AccessKey, o.SecretKey, o.SessionToken), nil
	case o.origin.credentials == tierSection:
		return nil, errors.New("there are no S3 credentials for tier.endpoint, which never gets those of backups: set tier.access-key and tier.secret-key, or tier.instance-role")
	case o.CredentialsFile != "":
		creds := credentials.NewFileAWSCredentials(o.CredentialsFile, o.Profile)
		if v, err := creds.GetWithContext(nil); err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "" {
			return creds, nil
		}
	}
	return nil, errors.New("there are no S3 credentials: set backup.access-key and backup.secret-key, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or backup.instance-role")
}

func (o Options) transport() (*http.Transport, error) {
	t := &http.Transport{
		Proxy: http.ProxyFromEnvironment,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			c, err := stdx.DialWithin(ctx, addr, dialTimeout)
			if err != nil {
				return nil, err
			}
			return watchedConn{c}, nil
		},
		TLSClientConfig:     &tls.Config{MinVersion: tls.VersionTLS12},
		MaxConnsPerHost:     o.Connections,
		MaxIdleConnsPerHost: cmp.Or(o.Connections, idleConnections),
		IdleConnTimeout:     stallTimeout / 2,
		DisableCompression:  true,
	}
	if o.CAFile == "" {
		return t, nil
	}
	setting := o.origin.ca.orVariable("ca", "AWS_CA_BUNDLE")
	pem, err := os.ReadFile(o.CAFile)
	if err != nil {
		return nil, fmt.Errorf("read the file in %s: %w", setting, errors.Unwrap(err)) // without its path
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("the file in %s has no certificate in PEM", setting)
	}
	t.TLSClientConfig.RootCAs = pool
	return t, nil
}

// watchedConn fails when no byte has moved in either direction for stallTimeout. A limit on a whole request would fail slow links.
type watchedConn struct{ net.Conn }

func (c watchedConn) Read(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(stallTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c watchedConn) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(stallTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

var (
	goodCode = regexp.MustCompile(`^[A-Za-z.]{1,64}$`)
	// retainedCode matches the codes of buckets that lock objects without versions. Each provider has its own code.
	retainedCode = regexp.MustCompile(`Retention|Immutable|ObjectLocked|ActiveHold`)
)

// explain replaces an error of the client by its cause. It drops the original text, which may contain the endpoint, the region or the access key.
func (b *Bucket) explain(err error) error {
	var reply minio.ErrorResponse
	if !errors.As(err, &reply) {
		return b.explainNetwork(err)
	}
	if reply.StatusCode == http.StatusNotFound && reply.XMLName.Local == "" {
		// The library makes up NoSuchKey or NoSuchBucket for any 404, such as that of a proxy without a route.
		return TransientError{Cause: fmt.Errorf("the reply is not of S3 (status 404): check %s.endpoint", b.origin.endpoint)}
	}
	code := reply.Code
	if !goodCode.MatchString(code) {
		code = fmt.Sprintf("status %d", reply.StatusCode)
	}
	switch code {
	case minio.NoSuchKey:
		return ErrAbsent
	case minio.NoSuchBucket:
		return fmt.Errorf("the bucket %s does not exist: create it first", b.name)
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "ExpiredToken", "Unauthorized":
		return fmt.Errorf("the S3 server rejects the credentials (%s): check the access key and the secret key", code)
	case "AccessDenied":
		return errors.New("the S3 server denies access (AccessDenied): check the credentials, and their rights on the bucket and on its KMS key, if it has one")
	case "AuthorizationHeaderMalformed", "PermanentRedirect", "TemporaryRedirect", "InvalidRegion", "IllegalLocationConstraintException":
		return fmt.Errorf("the bucket is in another region (%s): check %s.region, and any region in %s.endpoint", code, b.origin.region, b.origin.endpoint)
	case "InvalidObjectState":
		return fmt.Errorf("%w (%s): restore it with the provider's tools, and remove the lifecycle rule that archives objects", ErrArchived, code)
	case "RequestTimeTooSkewed":
		return errors.New("the S3 server's clock differs too much from this machine's (RequestTimeTooSkewed)")
	}
	switch status := reply.StatusCode; {
	case status == http.StatusInsufficientStorage || strings.Contains(code, "Quota") || strings.Contains(code, "StorageFull"):
		return fmt.Errorf("%w (%s)", ErrBucketFull, code)
	case code == "SlowDown" || status == http.StatusTooManyRequests:
		return TransientError{Cause: fmt.Errorf("the S3 server throttles requests (%s): check its limits, and its other clients", code)}
	case mayPass(status, code):
		return TransientError{Cause: fmt.Errorf("the S3 server fails (%s): check its log and its free disk space", code)}
	case status == http.StatusUnavailableForLegalReasons || retainedCode.MatchString(code):
		return fmt.Errorf("%w (%s)", ErrRetained, code)
	case strings.HasPrefix(code, "KMS."):
		return fmt.Errorf("the S3 server cannot use the KMS key (%s): check that the key exists in the bucket's region, is enabled, "+
			"and allows kms:GenerateDataKey and kms:Decrypt", code)
	case reply.XMLName.Local != "":
		return fmt.Errorf("the S3 server refuses the request (%s): look up that code in the provider's manual", code)
	}
	return fmt.Errorf("the S3 server refuses the request (%s): check that %s.endpoint is an S3 server", code, b.origin.endpoint)
}

// mayPass reports whether an error reply of S3 is worth a retry.
func mayPass(status int, code string) bool {
	switch code {
	case "InternalError", "RequestTimeout", "BadDigest", "IncompleteBody", "OperationAborted", minio.NoSuchUpload,
		"SlowDown", "Throttling", "ThrottlingException", "KMS.ThrottlingException", "RequestLimitExceeded", "RequestThrottled":
		return true
	}
	return status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}

func (b *Bucket) explainNetwork(err error) error {
	var errno syscall.Errno
	var timeout net.Error
	cause := "the connection broke, or the reply is not of S3"
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case errors.As(err, new(roleError)):
		return TransientError{Cause: err}
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("the certificate of the S3 endpoint is not trusted, has expired, or is for another host: check %s.ca and %s.endpoint", b.origin.ca, b.origin.endpoint)
	case errors.Is(err, http.ErrSchemeMismatch) || errors.As(err, new(tls.RecordHeaderError)):
		return fmt.Errorf("the S3 endpoint does not use TLS: check the scheme of %s.endpoint", b.origin.endpoint)
	case errors.As(err, new(*net.DNSError)):
		cause = "its host name cannot be resolved"
	case errors.As(err, &errno):
		cause = errno.Error()
	case errors.As(err, &timeout) && timeout.Timeout():
		cause = "no answer in time"
	}
	return TransientError{Cause: fmt.Errorf("the S3 endpoint is unreachable (%s): check %s.endpoint", cause, b.origin.endpoint)}
}
