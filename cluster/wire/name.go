package wire

import "strconv"

var statusNames = [statusEnd]string{
	StatusOK:          "OK",
	StatusShadowed:    "Shadowed",
	StatusUnable:      "Unable",
	StatusEpoch:       "Epoch",
	StatusNotReplica:  "NotReplica",
	StatusOverloaded:  "Overloaded",
	StatusExpired:     "Expired",
	StatusDrift:       "Drift",
	StatusFull:        "Full",
	StatusNoHint:      "NoHint",
	StatusUnavailable: "Unavailable",
	StatusTimeout:     "Timeout",
	StatusLevel:       "Level",
	StatusError:       "Error",
	StatusNotCopied:   "NotCopied",
	StatusMany:        "Many",
	StatusLocked:      "Locked",
	StatusUnreachable: "Unreachable",
}

// String returns the status's name, for people.
func (s Status) String() string {
	if s >= statusEnd {
		return "status " + strconv.Itoa(int(s))
	}
	return statusNames[s]
}

var reasonNames = [reasonEnd]string{
	ReasonClient:    "client",
	ReasonWriteBack: "write-back",
	ReasonRepair:    "repair",
	ReasonHint:      "hint",
	ReasonTransfer:  "transfer",
}

// String returns the reason's name, for people.
func (r Reason) String() string {
	if r == 0 || r >= reasonEnd {
		return "reason " + strconv.Itoa(int(r))
	}
	return reasonNames[r]
}
