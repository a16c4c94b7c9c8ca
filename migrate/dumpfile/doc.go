// Package dumpfile finds and opens the files in which Redis or Valkey has stored its data.
//
// Open accepts an RDB file, an AOF with or without an RDB preamble, the manifest of a multi-part AOF, the directory of that manifest,
// a server's data directory, and standard input. Every file may be compressed with gzip, zstd, bzip2, xz or lz4.
//
// Files are recognised by their content. A name matters only where the content cannot tell: for an increment whose manifest is lost,
// and for the temporary files of a server.
//
// Invariants:
//
//   - Open opens all files at once, and notes their sizes. Every reading of a file sees the same bytes, even if a running server
//     appends to the file, or replaces it.
//   - The content of a compressed file ends with io.EOF only if the file is whole, as far as its format can tell.
//   - A decompressor's window has at most 128 MiB.
//
// This package does not parse the content. Packages rdb and aof do that.
package dumpfile
