package conf

import (
	"strings"
	"testing"
)

func TestTierSettingsGoTogether(t *testing.T) {
	const at = "--dir=/fast/data --tier.local-bytes=1mb --tier.location="
	for flags, want := range map[string]string{
		at + "/fast/data2 --tier.take-over":             "",
		at + "s3://bucket/a --backup.to=s3://bucket/ab": "",
		at + "s3://bucket/a/ --backup.to=s3://bucket/a": "backup.to",
		at + "s3://bucket --backup.to=s3://bucket/a":    "backup.to",
		at + "s3://bucket --tier.access-key=a":          "tier.secret-key",
		at + "/slow/tier --backup.to=/slow":             "backup.to",
		at + "/fast/x/../data/cold":                     "inside dir",
		at + "/":                                        "inside dir",
		at + "cold":                                     "an absolute path",
		at + "/slow --tier.local-bytes=100":             "from 1mb",
		"--tier.location=/slow":                         "since tier.location is set",
		"--tier.local-bytes=1gb":                        "tier.location is not set",
		"--tier.take-over":                              "tier.location is not set",
	} {
		c, err := loadConfig(flagsFor(t, strings.Fields(flags)...), "", nil)
		if want == "" && (err != nil || c.TierLocalBytes != mb) || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v; want %q", flags, err, want)
		}
	}
}

func TestTierHidesTheSameSettingsAsBackups(t *testing.T) {
	twins := map[string]Setting{}
	for _, s := range backupSettings() {
		twins[strings.Replace(s.Name, "backup.", "tier.", 1)] = s
	}
	for _, s := range tierS3Settings() {
		if !s.Private || s.Secret != twins[s.Name].Secret {
			t.Errorf("%s: private %v, secret %v", s.Name, s.Private, s.Secret)
		}
	}
}
