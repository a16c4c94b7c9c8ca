// Package objectstore stores whole files under keys, in a directory or an S3 bucket.
//
// No error contains the endpoint, the region or a credential. The callers decide the layout of the keys.
package objectstore
