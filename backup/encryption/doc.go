// Package encryption makes and reads the keys of backups, and encrypts files in the format of age (https://age-encryption.org/v1).
//
// Only X25519 keys are supported. No error contains a private key. This package knows nothing of repositories.
package encryption
