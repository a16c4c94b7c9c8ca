package sim

// Describe returns the plan of a seed, as in Result.Plan, without running the seed.
func Describe(seed uint64, c Config) string { return drawPlanOf(seed, c).String() }
