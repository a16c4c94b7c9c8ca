package resp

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
