package resp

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
