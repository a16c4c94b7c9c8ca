package wire

import "strconv"

// String returns the status's name, for people.
func (s Status) String() string {
	switch s {
	case StatusOK:
		return "OK"
	case StatusShadowed:
		return "Shadowed"
	case StatusUnable:
		return "Unable"
	case StatusEpoch:
		return "Epoch"
	case StatusNotReplica:
		return "NotReplica"
	case StatusOverloaded:
		return "Overloaded"
	case StatusExpired:
		return "Expired"
	case StatusDrift:
		return "Drift"
	case StatusFull:
		return "Full"
	case StatusNoHint:
		return "NoHint"
	case StatusUnavailable:
		return "Unavailable"
	case StatusTimeout:
		return "Timeout"
	case StatusLevel:
		return "Level"
	case StatusError:
		return "Error"
	case StatusNotCopied:
		return "NotCopied"
	case StatusMany:
		return "Many"
	}
	return "status " + strconv.Itoa(int(s))
}

// String returns the reason's name, for people.
func (r Reason) String() string {
	switch r {
	case ReasonClient:
		return "client"
	case ReasonWriteBack:
		return "write-back"
	case ReasonRepair:
		return "repair"
	case ReasonHint:
		return "hint"
	case ReasonTransfer:
		return "transfer"
	}
	return "reason " + strconv.Itoa(int(r))
}
