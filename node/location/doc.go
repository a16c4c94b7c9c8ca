// Package location implements tier.Objects for a directory and for an S3 bucket.
//
// It sorts each failure into one of three kinds: missing bytes, an outage, or a mistake in the settings.
// A directory without the subdirectory of owner records is an outage, so an empty mount point is neither read nor filled.
package location
