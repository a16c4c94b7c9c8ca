package usage

import "github.com/prometheus/procfs"

// Resident is how many bytes of memory this process holds, as the system counts them; 0 where it does not tell.
func Resident() int64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	memory, err := self.Statm()
	if err != nil {
		return 0
	}
	return int64(memory.ResidentBytes())
}
