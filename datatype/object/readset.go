package object

// ReadSet is what an operation needs to see. It is passed by value for every command, so it is small.
type ReadSet struct {
	// Keys are all the keys that the operation touches, no two equal, all of one slot. The View holds them in this order.
	Keys []KeyRef
	// Elements are the elements that it must see beside the key rows. Those that it changes are among them, but for those of a key that
	// it clears first. Without any an operation knows the type of each key, and so whether it exists.
	Elements []ElementRef
	// Blind says that the operation writes without looking: its coordinator need not gather the rows from other
	// replicas first, and Eval does not look at the View.
	Blind bool
	// Local qualifies Blind: Eval does look at the View, but its write is right whatever the View lacks. That holds for an update among siblings.
	Local bool
	// Overwrites qualifies Blind: the operation only sets strings of up to ShortStringBytes, each with its expiry, and needs nothing of the
	// former rows. It only saves reads: see OnlyOverwrites.
	Overwrites bool
	// Frequency says that the operation asks how often its keys are used. It runs at the primary, whose record decides on eviction.
	Frequency bool
	// Strings says that the operation reads the bytes of its strings, so detached strings are loaded with their key rows. It only saves a
	// second evaluation: see LackingPages.
	Strings bool
	// Heads says that the operation replaces its strings, or needs none of their bytes. It only saves reads: see HeadsSuffice.
	Heads bool
	// KeepsStrings says that the operation needs no bytes of its strings, but may store their key rows again. It only saves reads: see
	// NeedsNoStrings.
	KeepsStrings bool
	// Open says that the operation finds out as it runs what else it has to see: a script. It is given Input.Load where possible, and
	// its Reads grow by what it loads.
	Open bool
	// Confined qualifies Open: the operation finds more elements, but no more keys.
	Confined bool
	// Flush are databases that the operation clears, in the partition of its slot. It looks at no keys, but is above whatever
	// the replicas that its read level asks had seen. It is nil for any other operation.
	Flush *DBSet
	// Ticks is how many stamps the operation takes, one after the other; 0 counts as 1.
	Ticks int
}

// Flushed returns the databases that the operation clears.
func (r *ReadSet) Flushed() DBSet {
	if r.Flush == nil {
		return DBSet{}
	}
	return *r.Flush
}

// OnlyOverwrites reports whether the key rows of a read set may stay unread.
func (r *ReadSet) OnlyOverwrites() bool { return r.Overwrites && r.Blind && !r.Local && !r.Open }

// ElementRef names one element of a key of a read set, a run of them, all of them, or their number.
type ElementRef struct {
	Key   int    // index into Keys
	Sub   []byte // empty for all elements
	Count bool   // with an empty Sub: KeyState.Count is exact, and no element is in the view
	Run   *Run   // with an empty Sub: only these elements
	Long  bool   // with an empty Sub: as Count where KeyState.Long says so, else all elements
	Bulk  bool   // with Long and InView: the elements may come as KeyState.Bulk
	// Sample, with an empty Sub: only its elements. A load sets its result.
	Sample *Sample
	// InView qualifies Long: the view has the live elements, however many they are. It may lack the deleted ones: see KeyState.LiveOnly.
	InView bool
	// Transient, with a Sub, is for Input.Load: the element's bytes are valid only until the next transient load. The caller must remove
	// the element from the view.
	Transient bool
}

// Whole reports whether it names all elements.
func (e *ElementRef) Whole() bool {
	return len(e.Sub) == 0 && !e.Count && e.Run == nil && e.Sample == nil
}
