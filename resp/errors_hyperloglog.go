package resp

// HyperLogLog.
const (
	ErrNotHyperLogLog     Error = "WRONGTYPE Key is not a valid HyperLogLog string value."
	ErrDamagedHyperLogLog Error = "INVALIDOBJ Corrupted HLL object detected"
)
