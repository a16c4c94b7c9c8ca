// Package statefile replaces small files so that a crash or a power cut leaves either the old contents or the new.
package statefile
