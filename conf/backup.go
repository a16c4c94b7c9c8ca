package conf

import (
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// ExpectLocation says how the location of a backup repository is written.
const ExpectLocation = "an absolute path, or s3://bucket/prefix"

// The values of backup.encryption, as S3 names them.
const (
	EncryptionS3  = "AES256"
	EncryptionKMS = "aws:kms"
)

var s3Location = regexp.MustCompile(`^s3://[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](/[A-Za-z0-9_=+-][A-Za-z0-9._=+-]*)*$`)

// BackupLocation returns the normal form of a repository's location, and whether it is one.
func BackupLocation(text string) (string, bool) {
	if strings.HasPrefix(text, "s3://") {
		text = strings.TrimSuffix(text, "/")
		return text, s3Location.MatchString(text)
	}
	return filepath.Clean(text), filepath.IsAbs(text) && !strings.ContainsAny(text, "\x00\n")
}

// Endpoint parses the URL of an S3 server, and reports whether it is one.
func Endpoint(text string) (*url.URL, bool) {
	u, err := url.Parse(strings.TrimSuffix(text, "/"))
	return u, err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Host != "" && u.User == nil && u.Path == "" && u.RawQuery == ""
}

var publicKey = regexp.MustCompile(`^age1[02-9ac-hj-np-z]{58}$`)

// parsePublicKeys reads a,b or a YAML list. It checks the form of the keys, but not their checksums.
func parsePublicKeys(text string) (string, bool) {
	keys := listWords(text)
	slices.Sort(keys)
	keys = slices.Compact(keys)
	return strings.Join(keys, ","), !slices.ContainsFunc(keys, func(key string) bool { return !publicKey.MatchString(key) })
}

// hasPrivateKey reports whether someone has pasted a private key of age into a value, which errors must then not repeat.
func hasPrivateKey(text string) bool { return strings.Contains(text, "AGE-SECRET-KEY-") }

const (
	day            = 24 * time.Hour
	timeOfDay      = "15:04"
	expectSchedule = "an interval from 10s to 365d, a daily time in UTC such as 03:00, or off"
)

// parseSchedule returns the normal form of backup.schedule.
func parseSchedule(text string) (string, bool) {
	if at, err := time.Parse(timeOfDay, text); err == nil {
		return at.Format(timeOfDay), true
	}
	every, ok := span{lo: 10 * time.Second, hi: 365 * day}.parse(text)
	return formatDuration(every), ok
}

// BackupTimes returns backup.schedule: a backup is due offset after each multiple of every since the Unix epoch. Both are 0 if it is off.
func (c Config) BackupTimes() (every, offset time.Duration) {
	if at, err := time.Parse(timeOfDay, c.BackupSchedule); err == nil {
		return day, time.Duration(at.Hour())*time.Hour + time.Duration(at.Minute())*time.Minute
	}
	every, _ = ParseDuration(c.BackupSchedule) // an empty text is 0
	return every, 0
}

func backupSettings() []Setting {
	schedule, keep := func(c *Config) *string { return &c.BackupSchedule }, func(c *Config) *time.Duration { return &c.BackupKeep }
	return []Setting{
		{
			Name: "backup.to", Group: groupBackup,
			Doc: "Repository for [backups](backup.md). Default: local backups in `dir`.",
			codec: textCodec(KindText, ExpectLocation, func(c *Config) *string { return &c.BackupTo }, func(text string) (string, bool) {
				if text == "" {
					return "", true
				}
				return BackupLocation(text)
			}),
		}, {
			Name: "backup.public-keys", Group: groupBackup, Private: true,
			Doc:   "Public keys that [encrypt backups](backup.md#encrypt-backups), the same on all nodes.",
			codec: textCodec(KindList, "public keys from rondo backup keygen, such as age1...,age1...", func(c *Config) *string { return &c.BackupPublicKeys }, parsePublicKeys),
		}, {
			Name: "backup.key-file", Group: groupBackup, Private: true,
			Doc: "Private keys of encrypted backups.",
			codec: textCodec(KindPath, "the path of a file", func(c *Config) *string { return &c.BackupKeyFile },
				func(text string) (string, bool) { return text, !strings.ContainsRune(text, 0) && !hasPrivateKey(text) }),
		}, {
			Name: "backup.continuous", Group: groupBackup, Runtime: true, Ring: true,
			Doc:   "Upload every write to `backup.to`, so that you can [restore to any second](backup.md#restore-to-any-second).",
			codec: boolean(func(c *Config) *bool { return &c.BackupContinuous }),
		}, {
			Name: "backup.schedule", Group: groupBackup, Runtime: true, Ring: true,
			Doc:   "When the cluster [backs up](backup.md#schedule-backups) to `backup.to`.",
			codec: withWord(textCodec(KindDuration, expectSchedule, schedule, parseSchedule), expectSchedule, Off, "", schedule),
		}, {
			Name: "backup.keep", Group: groupBackup, Runtime: true, Ring: true,
			Doc:   "How far back you can restore. Older automatic backups are [deleted](backup.md#schedule-backups).",
			codec: withWord(duration("", span{lo: 10 * time.Second, hi: 3650 * day}, keep), "a duration from 10s to 3650d, such as 14d, or off", Off, 0, keep),
		}, {
			Name: "backup.endpoint", Group: groupBackup, Secret: true, Private: true,
			Doc:   "URL of the S3 server. Default: `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, or Amazon S3.",
			codec: s3Endpoint(func(c *Config) *string { return &c.BackupEndpoint }),
		}, {
			Name: "backup.region", Group: groupBackup, Private: true,
			Doc:   "Region of the bucket. Default: `AWS_REGION`, `AWS_DEFAULT_REGION`, or the server's answer.",
			codec: s3Region(func(c *Config) *string { return &c.BackupRegion }),
		}, {
			Name: "backup.ca", Group: groupBackup, Private: true,
			Doc:   "Additional authorities for the S3 server's certificate, in PEM. Default: `AWS_CA_BUNDLE`.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.BackupCA }),
		}, {
			Name: "backup.access-key", Group: groupBackup, Secret: true, Private: true,
			Doc:   "Access key id for S3. Default: `AWS_ACCESS_KEY_ID`, or the AWS credentials file.",
			codec: password(1024, func(c *Config) *string { return &c.BackupAccessKey }),
		}, {
			Name: "backup.secret-key", Group: groupBackup, Secret: true, Private: true,
			Doc:   "Secret key of `backup.access-key`.",
			codec: password(1024, func(c *Config) *string { return &c.BackupSecretKey }),
		}, {
			Name: "backup.instance-role", Group: groupBackup, Private: true,
			Doc:   "Get S3 credentials from the EC2 instance, ECS task or Kubernetes service account. Without this setting or `tier.instance-role`, Rondo never contacts a metadata service.",
			codec: boolean(func(c *Config) *bool { return &c.BackupInstanceRole }),
		}, {
			Name: "backup.virtual-host", Group: groupBackup, Private: true,
			Doc:   "Put the bucket into the host name instead of the path. Amazon, Google and Alibaba get this form anyway.",
			codec: boolean(func(c *Config) *bool { return &c.BackupVirtualHost }),
		}, {
			Name: "backup.encryption", Group: groupBackup, Private: true,
			Doc:   "Server-side encryption of uploads. Default: the bucket's setting.",
			codec: s3Encryption(func(c *Config) *string { return &c.BackupEncryption }),
		}, {
			Name: "backup.kms-key", Group: groupBackup, Private: true,
			Doc:   "KMS key for uploads. It implies `backup.encryption: aws:kms`.",
			codec: kmsKey(func(c *Config) *string { return &c.BackupKMSKey }),
		},
	}
}

func (c Config) backupS3() s3Settings {
	return s3Settings{
		prefix: "backup.", accessKey: c.BackupAccessKey, secretKey: c.BackupSecretKey, instanceRole: c.BackupInstanceRole,
		encryption: c.BackupEncryption, kmsKey: c.BackupKMSKey,
	}
}
