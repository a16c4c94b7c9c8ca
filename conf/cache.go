package conf

// The sources of a value that the user has not given.
const (
	SourceDefault = "default"
	SourceCache   = "as-cache" // the default that this setting has chosen
)

// IsGiven reports whether a source, as Loaded.Source returns it, is the user's choice and not a default.
func IsGiven(source string) bool { return source != SourceDefault && source != SourceCache }

// CacheSettings returns the names of the settings whose defaults depend on as-cache.
func CacheSettings() []string { return []string{"maxmemory", "maxmemory-policy", "durability"} }

// ApplyCacheDefaults sets the defaults of as-cache, except for the settings that are given. It returns the names of the settings that it
// has set, and does nothing while as-cache is off. Load and Reread call it.
func (c *Config) ApplyCacheDefaults(given func(name string) bool) (chosen []string) {
	if c.AsCache == 0 {
		return nil
	}
	cache := Config{MaxMemory: c.AsCache, MaxMemoryPolicy: "allkeys-lru", Durability: DurabilityNo}
	if c.Founders != "" || c.Join != "" {
		// Without syncs, a power cut could undo many more deletions. The consistency levels stay for the same reason.
		cache.Durability = DurabilityEverySec
	}
	for _, name := range CacheSettings() {
		s, _ := byName(name)
		if !given(name) && s.set(c, s.Get(cache)) {
			chosen = append(chosen, name)
		}
	}
	return chosen
}
