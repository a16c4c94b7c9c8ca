package adminapi

// Change is a change of the ring, as rondo admin posts it to /admin/order. It names nodes by their name, their id, or
// one of their addresses.
type Change struct {
	Action     string         `json:"action"` // plan, preview, commit, abort, leave, remove, replace, forget, recover, rebalance
	Join       []string       `json:"join,omitempty"`
	Leave      []string       `json:"leave,omitempty"`
	Remove     []string       `json:"remove,omitempty"`
	Replace    []Replacement  `json:"replace,omitempty"`
	Weights    []Weight       `json:"weights,omitempty"`
	DCs        []Label        `json:"dcs,omitempty"`
	Racks      []Label        `json:"racks,omitempty"`
	Replicas   int            `json:"replicas,omitempty"`
	PerDC      map[string]int `json:"replicas_by_dc,omitempty"`
	Fallbacks  string         `json:"fallbacks,omitempty"` // all or nearest
	Peers      *int           `json:"peers,omitempty"`     // the new limit; 0: no limit
	AcceptLoss bool           `json:"accept_data_loss,omitempty"`
	Survivors  []string       `json:"survivors,omitempty"`
	Auto       bool           `json:"auto,omitempty"`
	By         string         `json:"by,omitempty"`
}

// Replacement gives the partitions of the member Old to the waiting node New.
type Replacement struct {
	Old string `json:"old"`
	New string `json:"new"`
}

// Weight is the new weight of a member.
type Weight struct {
	Node   string `json:"node"`
	Weight uint32 `json:"weight"`
}

// Label is the new datacenter or rack of a member, or of "all" members.
type Label struct {
	Node string `json:"node"`
	Name string `json:"name"`
}

// ChangeReply is the result of a Change.
type ChangeReply struct {
	OK      bool   `json:"ok"`
	Code    string `json:"code"`
	Text    string `json:"text,omitempty"`
	Epoch   uint64 `json:"epoch,omitempty"`
	Node    string `json:"node,omitempty"` // the subject of the change, if it is a node
	Figures *Plan  `json:"figures,omitempty"`
}

// Failure is the JSON of an admin command that fails without a JSON reply of the node. Its fields are also those of ChangeReply.
type Failure struct {
	OK   bool   `json:"ok"` // always false
	Code string `json:"code"`
	Text string `json:"text"`
}

// The codes of a Failure.
const (
	CodeNoMember = "no such member" // no node that the command takes out is a member
	CodeRefused  = "refused"        // nothing was changed
	CodeFailed   = "failed"         // the result may be unknown
)

// CodeHeader has the code of a Failure in a reply whose body is plain text. Without it, the HTTP status decides the code.
const CodeHeader = "Rondo-Code"

// Plan describes the effects of a staged change.
type Plan struct {
	Moves      int        `json:"moves"` // vnodes
	Bound      int        `json:"bound"`
	Partitions int        `json:"partitions"`
	Reordered  int        `json:"reordered"`
	AtOnce     bool       `json:"at_once,omitempty"`
	Nodes      []PlanNode `json:"nodes"`
	Warnings   []string   `json:"warnings,omitempty"`
}

// PlanNode is the effect of a plan on one node.
type PlanNode struct {
	ID     string  `json:"id"`
	Name   string  `json:"name,omitempty"`
	Client string  `json:"client,omitempty"`
	DC     string  `json:"dc,omitempty"`   // after the plan
	Rack   string  `json:"rack,omitempty"` // after the plan
	Before int     `json:"before"`
	After  int     `json:"after"`
	In     int     `json:"in"` // vnodes to copy
	Share  float64 `json:"share"`
	Joins  bool    `json:"joins,omitempty"`
	Goes   bool    `json:"goes,omitempty"`

	// The nodes with which it shares partitions. They are counted only if the ring has or gets a limit.
	PeersBefore int `json:"peers_before,omitempty"`
	Peers       int `json:"peers,omitempty"`
	// ShortBytes estimates how much disk space a member lacks for the vnodes that it copies.
	ShortBytes int64 `json:"short_bytes,omitempty"`
}
