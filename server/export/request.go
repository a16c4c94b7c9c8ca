package export

import (
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

// Options of REPLCONF that only Rondo has.
const (
	OptionTarget       = "rondo-target"          // the name of an rdb.Target
	OptionDropTTLs     = "rondo-drop-field-ttls" // 0 or 1
	OptionSkipFilters  = "rondo-skip-filters"    // 0 or 1
	OptionSkipJSON     = "rondo-skip-json"       // 0 or 1
	OptionDropSiblings = "rondo-drop-siblings"   // 0 or 1
)

// WhyNoReplica is why a replica is refused.
const WhyNoReplica = "it sends no stream of changes; copy the data with 'rondo export' or 'redis-cli --rdb'"

// Request is what a client has asked for with REPLCONF.
type Request struct {
	format    rdb.Format
	endMark   bool // capa eof
	fileOnly  bool // rdb-only
	noKeys    bool // rdb-filter-only, whose only filter is "functions"
	noLibrary bool
}

// Configure runs REPLCONF. args are the pairs behind the command's name.
func (r *Request) Configure(args [][]byte) resp.Value {
	if len(args)%2 != 0 {
		return resp.ErrSyntax.Value()
	}
	for ; len(args) > 0; args = args[2:] {
		var bad resp.Error
		switch value := args[1]; resp.Lower(args[0]) {
		case "ack", "getack":
			return resp.None() // as in Redis
		case "listening-port", "ip-address", "version": // a replica introduces itself, and learns more from the refusal of PSYNC
		case "capa":
			r.endMark = r.endMark || resp.EqualFold(value, "eof")
		case "rdb-only":
			bad = parseSwitch(&r.fileOnly, value)
		case "rdb-filter-only":
			bad = r.filter(string(value))
		case OptionDropTTLs:
			bad = parseSwitch(&r.format.DropFieldExpiry, value)
		case OptionSkipFilters:
			bad = parseSwitch(&r.format.SkipFilters, value)
		case OptionSkipJSON:
			bad = parseSwitch(&r.format.SkipDocuments, value)
		case OptionDropSiblings:
			bad = parseSwitch(&r.format.DropSiblings, value)
		case OptionTarget:
			target, ok := rdb.ParseTarget(resp.Lower(value))
			if !ok {
				return resp.Error("ERR " + OptionTarget + " must be any, redis7, redis8, valkey9 or rondo").Value()
			}
			r.format.Target = target
		default:
			return resp.Errf("ERR Unrecognized REPLCONF option: %.128s", args[0])
		}
		if bad != "" {
			return bad.Value()
		}
	}
	return resp.OK()
}

func parseSwitch(on *bool, value []byte) resp.Error {
	n, ok := resp.ParseInt(value)
	switch {
	case !ok:
		return resp.ErrNotInteger
	case n != 0 && n != 1:
		return "ERR value is out of range, value must between 0 and 1"
	}
	*on = n == 1
	return ""
}

func (r *Request) filter(filters string) resp.Error {
	functions := false
	for f := range strings.FieldsSeq(filters) {
		if functions = strings.EqualFold(f, "functions"); !functions {
			return resp.Error("ERR Unsupported rdb-filter-only option: " + f[:min(len(f), 128)])
		}
	}
	r.noKeys, r.noLibrary = true, !functions
	return ""
}

// Check returns why SYNC is refused after this request; empty if it is served.
func (r *Request) Check() resp.Error {
	switch {
	case !r.fileOnly:
		return resp.NotSupported("sync", WhyNoReplica)
	case !r.endMark:
		return "ERR SYNC needs REPLCONF capa eof, because the length of the file is not known beforehand"
	}
	return ""
}
