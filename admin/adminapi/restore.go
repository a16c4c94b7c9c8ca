package adminapi

import "time"

// RestoreStep is a step of the restore of a whole ring. The client takes the steps one by one, so nothing changes if it disappears.
type RestoreStep string

// The steps. All except RestoreFinish go to every member.
const (
	RestoreBegin  RestoreStep = "begin"  // download the backup beside the present data
	RestorePoll   RestoreStep = "poll"   // report the progress
	RestoreCheck  RestoreStep = "check"  // fail unless RestoreSwitch would be taken
	RestoreSwitch RestoreStep = "switch" // restart on the downloaded data, if all members are ready
	RestoreCancel RestoreStep = "cancel" // delete the downloaded data
	RestoreFinish RestoreStep = "finish" // switch only the queried node, which missed RestoreSwitch
)

// RestoreRequest is the body of POST /admin/restore.
type RestoreRequest struct {
	Step    RestoreStep `json:"step"`
	ID      string      `json:"id,omitempty"`      // from the reply to RestoreBegin
	Name    string      `json:"name,omitempty"`    // of the backup
	From    string      `json:"from,omitempty"`    // the repository; empty: the setting backup.to
	Replace bool        `json:"replace,omitempty"` // the ring may have keys; for RestoreBegin and RestoreFinish
	Rename  bool        `json:"rename,omitempty"`  // the backup may be of another cluster.name
	Reshape bool        `json:"reshape,omitempty"` // merge the members even if there is one for each node

	// At asks for the writes before a time, and makes Name optional. The zero time is the latest restorable time.
	At *time.Time `json:"at,omitempty"`
}

// RestoreStatus is the reply to a RestoreRequest.
type RestoreStatus struct {
	ID    string        `json:"id,omitempty"`
	Nodes []NodeRestore `json:"nodes"`

	// Only the reply to RestoreBegin has these fields.
	Name     string    `json:"name,omitempty"`
	Began    time.Time `json:"began,omitzero"`
	At       time.Time `json:"at,omitzero"`        // the writes before this time are replayed
	Absent   int       `json:"absent,omitempty"`   // members that were down during the backup
	Reshaped bool      `json:"reshaped,omitempty"` // each node merges its share from all members
	Warnings []string  `json:"warnings,omitempty"`
}

// The stages of a NodeRestore.
const (
	RestoreDownloading = "downloading"
	RestoreReady       = "ready"
	RestoreSwitching   = "switching"
	RestoreFailed      = "failed"
)

// NodeRestore is the progress of one member.
type NodeRestore struct {
	Node    string `json:"node"`
	Client  string `json:"client"`
	Stage   string `json:"stage,omitempty"`
	Member  string `json:"member,omitempty"`  // the node in the backup whose data it gets, or "all"
	Becomes string `json:"becomes,omitempty"` // its id after the switch
	Done    int64  `json:"bytes_done"`
	All     int64  `json:"bytes"`
	Error   string `json:"error,omitempty"`

	Warnings []string `json:"warnings,omitempty"` // about restored settings; complete once the member is ready
}
