package cluster

import (
	"sync"

	"github.com/rondokv/rondo/cluster/internal/inventory"
)

// inventoryOpeners is how many inventories are opened at a time.
const inventoryOpeners = 16

// openedInventory is the result of inventory.Open.
type openedInventory struct {
	Partition *inventory.Partition
	Totals    []inventory.Update
	Err       error
}

// openInventories opens many inventories concurrently, because each inventory.Open may wait for a read from the storage tier.
func openInventories(options []inventory.Options) []openedInventory {
	all := make([]openedInventory, len(options))
	var opening sync.WaitGroup
	for first := range inventoryOpeners {
		opening.Go(func() {
			for i := first * len(all) / inventoryOpeners; i < (first+1)*len(all)/inventoryOpeners; i++ {
				all[i].Partition, all[i].Totals, all[i].Err = inventory.Open(options[i])
			}
		})
	}
	opening.Wait()
	return all
}
