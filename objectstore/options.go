package objectstore

import (
	"cmp"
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

	// Connections limits the connections to S3, and keeps so many open between requests. 0: no limit, and a few stay open.
	Connections int
	// FailFast leaves outages of more than about a second to the caller. Connect then does not ask for the instance role yet.
	FailFast bool

	origin origin
}

// origin says from which settings the options come, so that an error names the setting to correct.
type origin struct{ endpoint, region, ca, credentials section }

// section is the first part of a setting's name.
type section uint8

const (
	backupSection section = iota
	tierSection
)

func (s section) String() string { return [...]string{backupSection: "backup", tierSection: "tier"}[s] }

// orVariable names a setting, and the AWS variable that can replace it. Only the settings of backups have such variables.
func (s section) orVariable(setting, variable string) string {
	if s == backupSection {
		setting += " or " + variable
	}
	return s.String() + "." + setting
}

// OptionsOf returns the options for backups. The standard AWS variables in env, as os.Environ gives it, fill the gaps.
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

// TierOptionsOf returns the options for the storage tier. The options for backups fill the gaps only if both use the same server, so
// their credentials never reach another server.
func TierOptionsOf(c conf.Config, env []string) Options {
	o := OptionsOf(c, env)
	if c.TierEndpoint != "" && !sameEndpoint(c.TierEndpoint, cmp.Or(o.Endpoint, amazon)) {
		o = Options{Endpoint: c.TierEndpoint, origin: origin{tierSection, tierSection, tierSection, tierSection}}
	}
	if c.TierRegion != "" {
		o.Region, o.origin.region = c.TierRegion, tierSection
	}
	if c.TierCA != "" {
		o.CAFile, o.origin.ca = c.TierCA, tierSection
	}
	if c.TierAccessKey != "" || c.TierInstanceRole {
		o.AccessKey, o.SecretKey, o.SessionToken = c.TierAccessKey, c.TierSecretKey, ""
		o.InstanceRole, o.origin.credentials = c.TierInstanceRole, tierSection
	}
	if c.TierEncryption != "" || c.TierKMSKey != "" {
		o.Encryption, o.KMSKey = c.TierEncryption, c.TierKMSKey
	}
	o.VirtualHost = o.VirtualHost || c.TierVirtualHost
	return o
}

func sameEndpoint(a, b string) bool { return strings.TrimSuffix(a, "/") == strings.TrimSuffix(b, "/") }
