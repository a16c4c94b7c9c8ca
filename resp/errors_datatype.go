package resp

import (
	"fmt"
	"strings"
)

// The errors of the digest conditions and INCREX, as in Redis 8.8.
const (
	ErrDigestLength   Error = "ERR must be exactly 16 hexadecimal characters"
	ErrIncrExENX      Error = "ERR ENX flag requires an expiration"
	ErrIncrExInfinite Error = "ERR BYFLOAT increment cannot be Infinity"
	ErrIncrExLimits   Error = "ERR LBOUND can't be greater than UBOUND"
	ErrIncrExOverflow Error = "ERR applied increment would overflow"
	ErrIncrExValue    Error = "ERR value cannot be Infinity"
	ErrIncrExApplied  Error = "ERR applied increment would be Infinity"
)

// OptionNotInteger is the error for an option whose value must be an integer.
func OptionNotInteger(name string) Error {
	return Error("ERR " + name + " is not an integer or out of range")
}

// OptionNotFloat is the error for an option whose value must be a float.
func OptionNotFloat(name string) Error { return Error("ERR " + name + " is not a valid float") }

// Fields of hashes that expire: the words of Redis 8.
const (
	ErrFieldsPlace      Error = "ERR Mandatory argument FIELDS is missing or not at the right position" // HTTL, HPERSIST, HGETDEL
	ErrFieldsNumber     Error = "ERR Number of fields must be a positive integer"
	ErrFieldsMatch      Error = "ERR The `numfields` parameter must match the number of arguments"
	ErrFieldsPositive   Error = "ERR Parameter `numFields` should be greater than 0" // the HEXPIRE family
	ErrFieldsShort      Error = "ERR FIELDS requires at least numfields and one field argument"
	ErrFieldsMissing    Error = "ERR missing FIELDS argument"
	ErrFieldsTwice      Error = "ERR FIELDS keyword specified multiple times"
	ErrFieldsInvalid    Error = "ERR invalid number of fields" // HGETEX, HSETEX
	ErrFieldsArity      Error = "ERR wrong number of arguments"
	ErrFieldConditions  Error = "ERR Multiple condition flags specified"
	ErrFieldTime        Error = "ERR invalid expire time, must be >= 0"
	ErrFieldTimeMissing Error = "ERR missing expire time"
	ErrFieldOnlyOne     Error = "ERR Only one of FXX or FNX arguments can be specified"
	ErrGetExOnlyOne     Error = "ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified"
	ErrSetExOnlyOne     Error = "ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified"
)

// UnknownArgument refuses an option of a command that names fields.
func UnknownArgument(arg []byte) Error { return Error("ERR unknown argument: " + cString(arg)) }

// Sorted sets.
const (
	ErrNXAndXX        Error = "ERR XX and NX options at the same time are not compatible"
	ErrGTLTNX         Error = "ERR GT, LT, and/or NX options at the same time are not compatible"
	ErrOneIncrement   Error = "ERR INCR option supports a single increment-element pair"
	ErrScoreNaN       Error = "ERR resulting score is not a number (NaN)"
	ErrLexRange       Error = "ERR min or max not valid string range item"
	ErrLimitByRank    Error = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	ErrScoresByLex    Error = "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
	ErrWeightNotFloat Error = "ERR weight value is not a float"
	ErrSortNotDouble  Error = "ERR One or more scores can't be converted into double"
)

// NeedsInputKey refuses ZUNION and its like without keys; name as in Command.Name.
func NeedsInputKey(name string) Error {
	return Error("ERR at least 1 input key is needed for '" + name + "' command")
}

// Geo.
const (
	ErrGeoUnit        Error = "ERR unsupported unit provided. please use M, KM, FT, MI"
	ErrGeoMember      Error = "ERR could not decode requested zset member"
	ErrGeoRadius      Error = "ERR need numeric radius"
	ErrGeoWidth       Error = "ERR need numeric width"
	ErrGeoHeight      Error = "ERR need numeric height"
	ErrGeoRadiusSign  Error = "ERR radius cannot be negative"
	ErrGeoBoxSign     Error = "ERR height or width cannot be negative"
	ErrGeoCount       Error = "ERR COUNT must be > 0"
	ErrGeoAny         Error = "ERR the ANY argument requires COUNT argument"
	ErrGeoRadiusStore Error = "ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
	ErrGeoSearchStore Error = "ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
)

// InvalidPosition refuses a point that is not on the map.
func InvalidPosition(longitude, latitude float64) Error {
	pair := strings.NewReplacer("+Inf", "inf", "-Inf", "-inf").Replace(fmt.Sprintf("%f,%f", longitude, latitude))
	return Error("ERR invalid longitude,latitude pair " + pair)
}

// NeedsGeoCenter refuses a search without a center; name as the client has written it.
func NeedsGeoCenter(name []byte) Error {
	return Error("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + string(name))
}

// NeedsGeoShape refuses a search without a circle or a box; name as the client has written it.
func NeedsGeoShape(name []byte) Error {
	return Error("ERR exactly one of BYRADIUS and BYBOX can be specified for " + string(name))
}

// HyperLogLog.
const (
	ErrNotHyperLogLog     Error = "WRONGTYPE Key is not a valid HyperLogLog string value."
	ErrDamagedHyperLogLog Error = "INVALIDOBJ Corrupted HLL object detected"
)

// The errors of consumer groups.
const (
	ErrGroupExists   Error = "BUSYGROUP Consumer Group name already exists"
	ErrGroupNeedsKey Error = "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option " +
		"to create an empty stream automatically."
	ErrEntriesRead   Error = "ERR value for ENTRIESREAD must be positive or -1"
	ErrLastIDOfGroup Error = "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying " +
		"a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set."
	ErrLastEntryOfGroup Error = "ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying " +
		"a proper ID, or use the > ID to get new messages. The + ID would just return an empty result set."
	ErrClaimCount Error = "ERR COUNT must be > 0"
)

// NoGroup is the error of XGROUP and XINFO for a stream without that group.
func NoGroup(key, group []byte) Error {
	return Error("NOGROUP No such consumer group '" + cString(group) + "' for key name '" + cString(key) + "'")
}

// NoKeyOrGroup is the error of XPENDING, XCLAIM and XAUTOCLAIM for a missing key or group.
func NoKeyOrGroup(key, group []byte) Error {
	return Error("NOGROUP No such key '" + cString(key) + "' or consumer group '" + cString(group) + "'")
}

// NoGroupToRead is NoKeyOrGroup for XREADGROUP.
func NoGroupToRead(key, group []byte) Error {
	return NoKeyOrGroup(key, group) + " in XREADGROUP with GROUP option"
}

// InvalidArgument refuses an argument of XCLAIM or XAUTOCLAIM that is no integer.
func InvalidArgument(argument, command string) Error {
	return Error("ERR Invalid " + argument + " argument for " + command)
}

// UnknownStreamOption refuses an argument of XCLAIM or XNACK.
func UnknownStreamOption(command string, opt []byte) Error {
	return Error("ERR Unrecognized " + command + " option '" + cString(opt) + "'")
}

// Errors of RESTORE and MIGRATE, as Redis 7.0 has them.
const (
	ErrPayloadFooter Error = "ERR DUMP payload version or checksum are wrong"
	ErrPayloadFormat Error = "ERR Bad data format"
	ErrBusyKey       Error = "BUSYKEY Target key name already exists."
	ErrRestoreTTL    Error = "ERR Invalid TTL value, must be >= 0"
	ErrRestoreIdle   Error = "ERR Invalid IDLETIME value, must be >= 0"
	ErrRestoreFreq   Error = "ERR Invalid FREQ value, must be >= 0 and <= 255"
	ErrMigrateKey    Error = "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string"
	ErrMigrateWrite  Error = "IOERR error or timeout writing to target instance"
	ErrMigrateRead   Error = "IOERR error or timeout reading to target instance"
)

// Errors of RESTORE and MIGRATE that Redis does not have.
const (
	ErrPayloadSize    Error = "ERR the value in the payload is larger than proto-max-bulk-len"
	ErrMigrateChanged Error = "ERR a key changed during MIGRATE and was not deleted; send it again with REPLACE"
)

// UnsupportedPayload refuses a valid payload. holds names its contents, such as "an array".
func UnsupportedPayload(holds string) Error {
	return Error("ERR the payload holds " + holds + ", which is not supported by Rondo")
}

// TargetError is the reply of MIGRATE when the target has replied with an error.
func TargetError(text []byte) Error {
	return Error("ERR Target instance replied with error: " + cString(text))
}
