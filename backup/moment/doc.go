// Package moment reads a time as people write it, and prints a time so that it can be read again.
// It refuses a text that could mean two times. AwaitEnd decides whether the latest restorable time is recent enough.
package moment
