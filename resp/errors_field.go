package resp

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
