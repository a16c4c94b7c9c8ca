package advise

// Shortages estimates how many bytes of disk space each member lacks for a plan. received is the share of all vnodes that each member
// copies. Both maps are by id. The vnodes that a member gives up do not count, because it deletes them only after the plan.
func Shortages(f Facts, received map[string]float64) map[string]int64 {
	short := map[string]int64{}
	for _, g := range groupMembers(&f) {
		stored, share := g.data()
		for _, m := range g.nodes {
			if m.room == 0 || share == 0 || received[m.ID] == 0 {
				continue
			}
			if peak := m.onDisk(m.stored() + stored*received[m.ID]/share); peak > m.room {
				short[m.ID] = int64(peak - m.room)
			}
		}
	}
	return short
}
