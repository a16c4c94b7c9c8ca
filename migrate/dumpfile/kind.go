package dumpfile

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/rondokv/rondo/resp/aof"
)

// kind is what a file holds, once it is decompressed.
type kind uint8

const (
	kindUnknown kind = iota
	kindRDB
	kindCommands
	kindManifest
	kindEmpty
	kindZeros
	kindTar
	kindZip
	kindCompressed
	kindBackup
	kindUTF16
	kindText
)

var (
	rdbStart = regexp.MustCompile(`^(REDIS[0-9]{4}|VALKEY[0-9]{3})`)
	// commandStart allows annotations before the first command, and a file that ends before that command has an argument.
	commandStart = regexp.MustCompile(`^((#.*\n|\r?\n)*\*([0-9]+\r?\n\$|[0-9]*\r?\n?$)|(#TS:[0-9]*\r?\n?)+$)`)
)

func kindOf(head []byte) kind {
	has := func(at int, magic string) bool { return len(head) > at && bytes.HasPrefix(head[at:], []byte(magic)) }
	switch {
	case len(head) == 0:
		return kindEmpty
	case rdbStart.Match(head):
		return kindRDB
	case commandStart.Match(head):
		return kindCommands
	case has(257, "ustar"):
		return kindTar
	case has(0, "PK\x03\x04"), has(0, "PK\x05\x06"), has(0, "7z\xbc\xaf\x27\x1c"):
		return kindZip
	case compressionOf(head) != "":
		return kindCompressed
	case has(0, "\xff\xfe"), has(0, "\xfe\xff"):
		return kindUTF16
	case aof.IsManifest(head):
		return kindManifest
	case len(bytes.Trim(head, "\x00")) == 0:
		return kindZeros
	case slices.ContainsFunc(head, func(c byte) bool { return c < '\t' || c > '\r' && c < ' ' && c != 0x1b }):
		return kindUnknown
	case has(0, "{") && bytes.Contains(head, []byte(`"program"`)) && bytes.Contains(head, []byte(`"ceiling"`)):
		return kindBackup
	}
	return kindText
}

// isPreamble reports whether the head of an RDB has the field that marks it as the start of an AOF, with the value 1.
func isPreamble(head []byte) bool {
	return bytes.Contains(head, []byte("\xfa\x0caof-preamble\xc0\x01")) || bytes.Contains(head, []byte("\xfa\x08aof-base\xc0\x01"))
}

func (k kind) isData() bool { return k == kindRDB || k == kindCommands }

// refusal follows a file's name. It says why the file cannot be imported, and what to do.
func (k kind) refusal() string {
	switch k {
	case kindManifest:
		return "is the manifest of an AOF, which only names other files. Give its path or its directory instead of a pipe"
	case kindEmpty:
		return "is empty. Check that the copy or download has finished"
	case kindZeros:
		return "begins with zero bytes instead of data, as after a crash or an unfinished download. Copy it again"
	case kindTar:
		return "is a tar archive. Unpack it with tar -xf, and import the directory"
	case kindZip:
		return "is a zip or 7z archive. Unpack it, and import the directory"
	case kindCompressed:
		return "is compressed twice. Decompress it once, and import the result"
	case kindBackup:
		return "is a Rondo backup. Use rondo restore for it"
	case kindUTF16:
		return "is in UTF-16, as Windows editors and PowerShell's > write files. Copy the original again, byte for byte"
	case kindText:
		return "is a text file, not an RDB file, an AOF or a manifest. If it has one command on each line, send it with redis-cli < FILE. " +
			"To get an RDB file, run redis-cli --rdb dump.rdb"
	}
	return "is not an RDB file, an AOF or a manifest, and is not compressed with gzip, zstd, bzip2, xz or lz4. " +
		"If it is encrypted or packed in another way, unpack it first"
}
