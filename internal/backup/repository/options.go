package repository

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/rondokv/rondo/conf"
)

// Options say how to reach S3. A directory needs none.
type Options struct {
	Endpoint string // a URL; empty: Amazon S3
	Region   string // empty: ask the server
	CAFile   string

	VirtualHost        bool   // the bucket is a part of the host name
	Encryption, KMSKey string // as the settings backup.encryption and backup.kms-key

	// The first of these three sources of credentials that is set is used.
	InstanceRole                       bool
	AccessKey, SecretKey, SessionToken string
	CredentialsFile, Profile           string
}

// OptionsOf returns the options in a node's settings. The standard AWS variables in env, as os.Environ gives it, fill the gaps.
func OptionsOf(c conf.Config, env []string) Options {
	vars := map[string]string{}
	for _, pair := range env {
		name, value, _ := strings.Cut(pair, "=")
		vars[name] = value
	}
	o := Options{
		Endpoint:     cmp.Or(c.BackupEndpoint, vars["AWS_ENDPOINT_URL_S3"], vars["AWS_ENDPOINT_URL"]),
		Region:       cmp.Or(c.BackupRegion, vars["AWS_REGION"], vars["AWS_DEFAULT_REGION"]),
		CAFile:       cmp.Or(c.BackupCA, vars["AWS_CA_BUNDLE"]),
		VirtualHost:  c.BackupVirtualHost,
		Encryption:   c.BackupEncryption,
		KMSKey:       c.BackupKMSKey,
		InstanceRole: c.BackupInstanceRole,
		AccessKey:    c.BackupAccessKey, SecretKey: c.BackupSecretKey,
		CredentialsFile: vars["AWS_SHARED_CREDENTIALS_FILE"], Profile: cmp.Or(vars["AWS_PROFILE"], "default"),
	}
	if o.AccessKey == "" {
		o.AccessKey, o.SecretKey, o.SessionToken = vars["AWS_ACCESS_KEY_ID"], vars["AWS_SECRET_ACCESS_KEY"], vars["AWS_SESSION_TOKEN"]
	}
	if o.CredentialsFile == "" && vars["HOME"] != "" {
		o.CredentialsFile = filepath.Join(vars["HOME"], ".aws", "credentials")
	}
	return o
}

// Choose returns the location of a request in its normal form: the requested location, or else the setting backup.to. It is empty if
// there is neither. foreign reports that it differs from the setting, so that the operator of the node has not approved it.
func Choose(requested, configured string) (location string, foreign bool, err error) {
	if requested == "" {
		return configured, false, nil
	}
	location, ok := conf.BackupLocation(requested)
	if !ok { // not quoted: a URL may contain a password
		return "", false, fmt.Errorf("the location of a repository is %s", conf.ExpectLocation)
	}
	return location, location != configured, nil
}

// IsS3 reports whether a location is in a bucket.
func IsS3(location string) bool { return strings.HasPrefix(location, "s3://") }

// Exists reports whether a directory is a repository.
func Exists(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, versionKey))
	return err == nil
}
