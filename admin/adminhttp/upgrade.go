package adminhttp

import (
	"context"
	"net/http"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/datatype/object"
)

// followTimeout limits the wait for the other members to finish their upgrade. They follow by themselves.
const followTimeout = 5 * time.Second

// postFinishUpgrade handles POST adminapi.FinishUpgradePath.
func (api *API) postFinishUpgrade(w http.ResponseWriter, r *http.Request) {
	upgrade := api.node.Upgrade()
	if state, _ := api.progress(); upgrade == nil || state != adminapi.StateFormed && state != adminapi.StateStandalone {
		http.Error(w, "this node is starting, or is no member: wait for it, or name a member with --addr", http.StatusConflict)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), followTimeout)
	defer cancel()
	reply := adminapi.FinishUpgradeReply{OK: true, Already: upgrade.Finished()}
	switch obstacles, err := upgrade.Finish(ctx); {
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	case obstacles != nil:
		p, _ := api.ringFigures(ctx, nil)
		p.Upgrade = upgradeOf(obstacles)
		http.Error(w, "cannot finish the upgrade. "+p.UpgradeObstacles(), http.StatusConflict)
	default:
		writeJSON(w, reply)
	}
}

// unfinishedUpgrade returns adminapi.Ring.Upgrade.
func (api *API) unfinishedUpgrade() *adminapi.Upgrade {
	if upgrade := api.node.Upgrade(); upgrade != nil {
		return upgradeOf(upgrade.Unfinished())
	}
	return nil
}

func upgradeOf(waits *member.UnfinishedUpgrade) *adminapi.Upgrade {
	if waits == nil {
		return nil
	}
	hexIDs := func(ids []object.NodeID) (texts []string) {
		for _, id := range ids {
			texts = append(texts, member.HexID(id))
		}
		return texts
	}
	return &adminapi.Upgrade{Old: hexIDs(waits.Old), Down: hexIDs(waits.Down), Manual: waits.Held}
}
