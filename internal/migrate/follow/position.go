package follow

// Position is what a Follower needs to go on after a break.
type Position struct {
	Offset int64 `json:"offset"` // the commands up to here are applied
	DB     int   `json:"db"`     // selected in the stream at Offset
	// Limit is the offset up to which commands may have been sent. It is saved before the replay passes it.
	Limit int64      `json:"limit"`
	Stale []SavedKey `json:"stale,omitempty"`
}

// SavedKey is a Key whose name JSON keeps unchanged, whatever its bytes.
type SavedKey struct {
	DB   int    `json:"db"`
	Name []byte `json:"name"`
}
