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
			Doc: "Storage for cold data: an existing directory, or `s3://bucket/prefix`. Nodes can share a location. S3 is reached with `backup.endpoint` and the other connection settings of backups. Not set: all data stays in `dir`. See [tiered storage](tier.md).",
			codec: textCodec(KindText, ExpectLocation, func(c *Config) *string { return &c.TierLocation }, func(text string) (string, bool) {
				if text == "" {
					return "", true
				}
				return BackupLocation(text)
			}),
		}, {
			Name: "tier.local-bytes", Group: groupTier, Unit: "bytes", Runtime: true,
			Doc:   "Size of the tables in `dir` above which cold tables move to `tier.location`. It includes the cache of remote blocks, which takes an eighth and is resized at the next start. Logs and compactions need additional disk space.",
			codec: size(1*mb, 64*tb, localBytes).orWord(Off, 0, localBytes),
		}, {
			Name: "tier.take-over", Group: groupTier,
			Doc:   "Use the node's objects in `tier.location` although the data directory was copied or moved to another disk, or although the location was emptied. The original directory must never run again. For one start only.",
			codec: boolean(func(c *Config) *bool { return &c.TierTakeOver }),
		},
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
