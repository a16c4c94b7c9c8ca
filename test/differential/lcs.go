package differential

func lcsCommands() []command {
	return []command{{"LCS", 6, func(g *generator) []string {
		args := g.pair()
		for range g.rnd.IntN(3) {
			args = append(args, pick(g, [][]string{{"LEN"}, {"IDX"}, {"idx", "WITHMATCHLEN"}, {"MINMATCHLEN", "2"}, {"MINMATCHLEN", "x"}})...)
		}
		return args
	}}}
}
