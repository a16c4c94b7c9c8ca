package adminapi

import (
	"github.com/rondokv/rondo/admin/advise"
	"github.com/rondokv/rondo/cluster/maintain"
)

// RepairRequest is POST /admin/repair. An empty list means all partitions.
type RepairRequest struct {
	Partitions []int `json:"partitions,omitempty"`
}

// RepairReply is the reply to a RepairRequest.
type RepairReply struct {
	Partitions int  `json:"partitions"`           // that are being repaired
	Standalone bool `json:"standalone,omitempty"` // the ring has one node, so there is nothing to repair
}

// ScrubStatus is /admin/scrub. POST begins a scrub on all nodes that can be reached, too.
type ScrubStatus struct {
	Nodes  []NodeScrub `json:"nodes"`
	Silent int         `json:"silent_nodes"`
}

// NodeScrub is the state of the scrub on one node.
type NodeScrub struct {
	Node string `json:"node"`
	Name string `json:"name,omitempty"`
	maintain.Scrub
}

// AuditStatus is /admin/audit. POST takes a RepairRequest, and also begins an audit of its partitions.
type AuditStatus struct {
	Nodes  []NodeAudit `json:"nodes"`
	Silent int         `json:"silent_nodes"`
}

// NodeAudit is the state of the audits on one node.
type NodeAudit struct {
	Node string `json:"node"`
	Name string `json:"name,omitempty"`
	maintain.Audit
}

// BackupRequest is the body of POST /admin/backup. Nodes also send it to each other, to begin a backup or to ask for its progress.
type BackupRequest struct {
	Name  string `json:"name"`
	Begin bool   `json:"begin,omitempty"`
	To    string `json:"to,omitempty"` // a repository, or BackupLocal; empty: the setting backup.to
	ID    string `json:"id,omitempty"` // only between nodes: the id of the backup in that repository
	// Only between nodes: the step of a backup that pauses transactions, and why that backup is given up.
	Step  string `json:"step,omitempty"`
	Error string `json:"error,omitempty"`
	// Automatic says that the schedule asks, and no admin command. Only between nodes.
	Automatic bool `json:"automatic,omitempty"`
}

// BackupLocal as BackupRequest.To keeps the backup in the data directories, even if backup.to is set.
const BackupLocal = "local"

// The stages of a backup on one node.
const (
	BackupCopying   = "copying"  // the copy is not consistent yet
	BackupChecking  = "checking" // it is, and gets its checksums
	BackupUploading = "uploading"
	BackupDone      = "done"
	BackupFailed    = "failed"
)

// NodeBackup is how far a node is with its last backup.
type NodeBackup struct {
	Node   string `json:"node"`
	Client string `json:"client"`
	Name   string `json:"name"`
	Stage  string `json:"stage"`
	Dir    string `json:"dir,omitempty"` // on that node's machine
	Done   int64  `json:"done_bytes"`
	All    int64  `json:"all_bytes"`
	Ring   string `json:"ring,omitempty"` // hash of the ring that it is of
	Epoch  uint64 `json:"epoch,omitempty"`
	Error  string `json:"error,omitempty"`
	Paused bool   `json:"paused,omitempty"` // transactions are paused on all nodes for the copy
	Step   string `json:"step,omitempty"`   // the step of the request, if the node has done it
	// Reaches is how many members the node reaches, including itself. Only answers to steps have it.
	Reaches int `json:"reaches,omitempty"`
	// ClosedPartitions is as in NodeStats. Answers to probes have it.
	ClosedPartitions int `json:"partitions_closed,omitempty"`
	// Compacting says that the node frees disk space for a backup. Only answers to steps have it.
	Compacting bool `json:"compacting,omitempty"`
	// Only in answers to the steps with which automatic backups and admin commands take turns.
	Busy     bool  `json:"busy,omitempty"`
	Starting bool  `json:"starting,omitempty"`
	Empty    bool  `json:"empty,omitempty"`
	KeepMs   int64 `json:"keep_ms,omitempty"` // the node's backup.keep; 0: off

	// Only for a backup to a repository.
	ID       string `json:"id,omitempty"`
	Uploaded int64  `json:"uploaded_bytes,omitempty"` // the part of Done that the repository did not have
	Finished bool   `json:"finished,omitempty"`       // the node knows that the backup of all members is finished
	Silent   bool   `json:"silent,omitempty"`         // the node did not answer, and is only presumed to have failed
}

// InProgress reports whether the node is still at work.
func (l NodeBackup) InProgress() bool {
	return l.Stage == BackupCopying || l.Stage == BackupChecking || l.Stage == BackupUploading
}

// BackupStatus is /admin/backup.
type BackupStatus struct {
	Name    string       `json:"name"`
	Nodes   []NodeBackup `json:"nodes"`
	Missing []NodeBackup `json:"missing,omitempty"` // members that do not answer; with a repository, members that are not in the backup
	// Unpaused says why the backup may contain a part of a transaction. Only the reply that begins the backup has it.
	Unpaused string `json:"unpaused,omitempty"`

	// Only for a backup to a repository.
	To       string `json:"to,omitempty"`
	ID       string `json:"id,omitempty"`
	Finished bool   `json:"finished,omitempty"` // the repository has the record of the backup
}

// Advice is /admin/advise: the known facts, and the advice that follows from them within some limits.
type Advice struct {
	Advice advise.Advice `json:"advice"`
	Limits advise.Limits `json:"limits"`
	Facts  advise.Facts  `json:"facts"`
}
