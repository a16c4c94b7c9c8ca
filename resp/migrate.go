package resp

// MigrateOptions are the arguments of MIGRATE from the sixth on: https://redis.io/commands/migrate
type MigrateOptions struct {
	Copy, Replace bool
	// Auth are the arguments of the AUTH that the target gets; nil for none.
	Auth [][]byte
	// The keys are the arguments from FirstKey to LastKey. FirstKey is greater if KEYS ends the command.
	FirstKey, LastKey int
}

// ParseMigrate reads the options of MIGRATE. REQUIRES: the arity is right.
func ParseMigrate(args [][]byte) (MigrateOptions, Error) {
	o := MigrateOptions{FirstKey: 3, LastKey: 3}
	for i := 6; i < len(args); i++ {
		switch more := len(args) - i - 1; {
		case IsKeyword(args[i], "copy"):
			o.Copy = true
		case IsKeyword(args[i], "replace"):
			o.Replace = true
		case IsKeyword(args[i], "auth") && more >= 1:
			o.Auth = args[i+1 : i+2]
			i++
		case IsKeyword(args[i], "auth2") && more >= 2:
			o.Auth = args[i+1 : i+3]
			i += 2
		case !IsKeyword(args[i], "keys"):
			return o, ErrSyntax
		case len(args[3]) > 0:
			return o, ErrMigrateKey
		default:
			o.FirstKey, o.LastKey = i+1, len(args)-1
			return o, ""
		}
	}
	return o, ""
}

// appendMigratedKeys is AppendKeyRefs for MIGRATE. Like Redis it passes over wrong options, and over KEYS without a key.
func appendMigratedKeys(dst []KeyRef, args [][]byte) ([]KeyRef, bool) {
	const flags = KeyRW | KeyAccess | KeyDelete
	for i := 6; i < len(args)-1; i++ {
		switch {
		case IsKeyword(args[i], "auth"):
			i++
		case IsKeyword(args[i], "auth2"):
			i += 2
		case !IsKeyword(args[i], "keys"):
		case len(args[3]) > 0:
			return dst, false
		default:
			for pos := i + 1; pos < len(args); pos++ {
				dst = append(dst, KeyRef{pos, flags})
			}
			return dst, true
		}
	}
	return append(dst, KeyRef{3, flags}), true
}
