// Package malloc tunes C's allocator when the process starts. Import it for that effect.
package malloc
