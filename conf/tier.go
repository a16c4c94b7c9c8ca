package conf

import (
	"path/filepath"
	"strings"
)

func tierSettings() []Setting {
	localBytes := func(c *Config) *int64 { return &c.TierLocalBytes }
	return []Setting{
		{
			Name: "tier.location", Group: groupTier,
			Doc: "Storage for [cold data](tier.md).",
			codec: textCodec(KindText, ExpectLocation, func(c *Config) *string { return &c.TierLocation }, func(text string) (string, bool) {
				if text == "" {
					return "", true
				}
				return BackupLocation(text)
			}),
		}, {
			Name: "tier.local-bytes", Group: groupTier, Unit: "bytes", Runtime: true,
			Doc:   "Local size above which cold tables move to the tier.",
			codec: size(1*mb, 64*tb, localBytes).orWord(Off, 0, localBytes),
		}, {
			Name: "tier.take-over", Group: groupTier,
			Doc:   "Use the node's objects in the tier after its data directory was [moved](tier.md#copy-or-move-a-data-directory). Never start the original directory again. For one start only.",
			codec: boolean(func(c *Config) *bool { return &c.TierTakeOver }),
		},
	}
}

func tierS3Settings() []Setting {
	return []Setting{
		{
			Name: "tier.endpoint", Group: groupTier, Secret: true, Private: true,
			Doc:   "URL of the tier's [S3 server](tier.md#use-another-server-or-key). Default: the server and the S3 settings of backups.",
			codec: s3Endpoint(func(c *Config) *string { return &c.TierEndpoint }),
		}, {
			Name: "tier.region", Group: groupTier, Private: true,
			Doc:   "Region of the tier's bucket.",
			codec: s3Region(func(c *Config) *string { return &c.TierRegion }),
		}, {
			Name: "tier.ca", Group: groupTier, Private: true,
			Doc:   "Like `backup.ca`, for the tier.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.TierCA }),
		}, {
			Name: "tier.access-key", Group: groupTier, Secret: true, Private: true,
			Doc:   "Access key id for the tier's bucket.",
			codec: password(1024, func(c *Config) *string { return &c.TierAccessKey }),
		}, {
			Name: "tier.secret-key", Group: groupTier, Secret: true, Private: true,
			Doc:   "Secret key of `tier.access-key`.",
			codec: password(1024, func(c *Config) *string { return &c.TierSecretKey }),
		}, {
			Name: "tier.instance-role", Group: groupTier, Private: true,
			Doc:   "Like `backup.instance-role`, for the tier.",
			codec: boolean(func(c *Config) *bool { return &c.TierInstanceRole }),
		}, {
			Name: "tier.virtual-host", Group: groupTier, Private: true,
			Doc:   "Like `backup.virtual-host`, for the tier.",
			codec: boolean(func(c *Config) *bool { return &c.TierVirtualHost }),
		}, {
			Name: "tier.encryption", Group: groupTier, Private: true,
			Doc:   "Like `backup.encryption`, for the tier.",
			codec: s3Encryption(func(c *Config) *string { return &c.TierEncryption }),
		}, {
			Name: "tier.kms-key", Group: groupTier, Private: true,
			Doc:   "Like `backup.kms-key`, for the tier.",
			codec: kmsKey(func(c *Config) *string { return &c.TierKMSKey }),
		},
	}
}

func (c Config) tierS3() s3Settings {
	return s3Settings{
		prefix: "tier.", accessKey: c.TierAccessKey, secretKey: c.TierSecretKey, instanceRole: c.TierInstanceRole,
		encryption: c.TierEncryption, kmsKey: c.TierKMSKey,
	}
}

// checkTier returns an error if the settings of the storage tier do not go together.
func (c Config) checkTier() error {
	switch {
	case c.TierLocation == "" && c.TierLocalBytes != 0:
		return &Error{Setting: "tier.local-bytes", Value: FormatSize(c.TierLocalBytes), Expected: "off, since tier.location is not set"}
	case c.TierLocation == "" && c.TierTakeOver:
		return &Error{Setting: "tier.take-over", Value: "yes", Expected: "no, since tier.location is not set"}
	case c.TierLocation == "":
		return nil
	case c.TierLocalBytes == 0:
		return &Error{Setting: "tier.local-bytes", Expected: "a size, such as 100gb, since tier.location is set"}
	case within(c.TierLocation, c.Dir) || within(c.Dir, c.TierLocation):
		return &Error{Setting: "tier.location", Value: c.TierLocation, Expected: "a directory that is not inside dir, and does not contain it"}
	case c.BackupTo != "" && (within(c.TierLocation, c.BackupTo) || within(c.BackupTo, c.TierLocation)):
		return &Error{Setting: "tier.location", Value: c.TierLocation, Expected: "a location that is not inside backup.to, and does not contain it"}
	}
	return nil
}

// within reports whether a location is outer, or below it. It follows no links: CONFIG SET must not wait for a hanging mount.
func within(location, outer string) bool {
	prefix := func(name string) string {
		if abs, err := filepath.Abs(name); err == nil && !strings.HasPrefix(name, "s3://") {
			name = filepath.ToSlash(abs)
		}
		return strings.TrimSuffix(name, "/") + "/"
	}
	return strings.HasPrefix(prefix(location), prefix(outer))
}
