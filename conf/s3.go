package conf

import "strings"

func s3Endpoint(field func(*Config) *string) codec {
	return textCodec(KindText, "a URL without a user or a path, such as https://s3.example.com:9000", field,
		func(text string) (string, bool) {
			_, ok := Endpoint(text)
			return text, ok || text == ""
		})
}

func s3Region(field func(*Config) *string) codec {
	return textCodec(KindText, "the name of a region, such as eu-west-1", field,
		func(text string) (string, bool) { return text, !strings.ContainsAny(text, " /\n") })
}

func s3Encryption(field func(*Config) *string) codec {
	return textCodec(KindText, "AES256 or aws:kms", field,
		func(text string) (string, bool) {
			return text, text == "" || text == EncryptionS3 || text == EncryptionKMS
		})
}

func kmsKey(field func(*Config) *string) codec {
	return textCodec(KindText, "the id or the ARN of a key", field,
		func(text string) (string, bool) { return text, !strings.ContainsAny(text, " \r\n") })
}

// s3Settings are the settings for S3 that depend on each other. Backups and the tier each have a set.
type s3Settings struct {
	prefix               string // of their names
	accessKey, secretKey string
	instanceRole         bool
	encryption, kmsKey   string
}

// check returns the settings that do not go together.
func (s s3Settings) check() (errs []error) {
	access, secret := s.prefix+"access-key", s.prefix+"secret-key"
	both := "a key: " + access + " and " + secret + " go together"
	switch {
	case s.accessKey != "" && s.secretKey == "":
		errs = append(errs, &Error{Setting: secret, Expected: both})
	case s.accessKey == "" && s.secretKey != "":
		errs = append(errs, &Error{Setting: access, Expected: both})
	case s.accessKey != "" && s.instanceRole:
		errs = append(errs, &Error{Setting: s.prefix + "instance-role", Value: "yes", Expected: "no, since " + access + " is set"})
	}
	if s.kmsKey != "" && s.encryption == EncryptionS3 {
		errs = append(errs, &Error{Setting: s.prefix + "encryption", Value: s.encryption, Expected: "aws:kms, since " + s.prefix + "kms-key is set"})
	}
	return errs
}
