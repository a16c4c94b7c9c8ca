package resp

// Errors of ACL, in the words of Redis 7.0.15, and those of what only Rondo has.
const (
	ErrDefaultUser  Error = "ERR The 'default' user cannot be removed"
	ErrUserName     Error = "ERR Usernames can't contain spaces or null characters"
	ErrPassBits     Error = "ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096"
	ErrTooManyUsers Error = "ERR there are too many users"
)

// Errors of the rules for databases, in the words of Valkey 9.1.
const (
	ErrNoPermDatabase Error = "NOPERM No permissions to access database"
	// ErrDatabaseLost is RightsChanged for a database.
	ErrDatabaseLost Error = rightsChanged
	// ACLDatabaseRange is why ACL SETUSER refuses a number in db=.
	ACLDatabaseRange = "The provided database ID is out of range"
)

// Why ACL SETUSER refuses a modifier.
const (
	ACLSyntax        = "Syntax error"
	ACLHash          = "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
	ACLNoPassword    = "The password you are trying to remove from the user does not exist"
	ACLUnknown       = "Unknown command or category name in ACL"
	ACLFirstArgument = "Allowing first-arg of a subcommand is not supported"
	ACLAfterAllKeys  = "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. " +
		"Try 'resetkeys' to start with an empty list of patterns"
	ACLAfterAllChannels = "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. " +
		"Try 'resetchannels' to start with an empty list of channels"
	// ACLPasswords and ACLTooLarge are Rondo's own limits.
	ACLPasswords = "The user has too many passwords"
	ACLTooLarge  = "The user has too many rules and patterns"
)

// ACLModifier refuses a modifier of ACL SETUSER.
func ACLModifier(modifier []byte, why string) Error {
	return Error("ERR Error in ACL SETUSER modifier '" + cString(modifier) + "': " + why)
}

// UnknownCategory refuses a category of ACL CAT.
func UnknownCategory(name []byte) Error { return Error("ERR Unknown category '" + cString(name) + "'") }

// UnmatchedSelector refuses a selector of ACL SETUSER that does not end. first is its first argument.
func UnmatchedSelector(first []byte) Error {
	return Error("ERR Unmatched parenthesis in acl selector starting at '" + cString(first) + "'.")
}

// UserNotFound refuses the user of ACL DRYRUN.
func UserNotFound(name []byte) Error { return Error("ERR User '" + cString(name) + "' not found") }

// CommandNotFound refuses the command of ACL DRYRUN.
func CommandNotFound(name []byte) Error {
	return Error("ERR Command '" + cString(name) + "' not found")
}

// SortDenied refuses the option BY or GET to a user who may not read all keys.
func SortDenied(option string) Error {
	return Error("ERR " + option + " option of SORT denied due to insufficient ACL permissions.")
}

// RightsChanged is the reply to a queued command that its user may no longer run at EXEC. lost completes "no permission to".
func RightsChanged(lost string) Error { return Error(rightsChanged + " to " + lost) }

const rightsChanged = "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
	"This command is no longer allowed for the following reason: no permission"
