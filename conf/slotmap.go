package conf

// clusterReplicaOffset gives the cluster replica port from the port of listen.
const clusterReplicaOffset = 2000

// slotMapSettings decide what cluster clients see.
func slotMapSettings() []Setting {
	return []Setting{
		{
			Name: "cluster.commands", Group: groupPlaces,
			Doc:   "Serve cluster clients at `listen`. `no`: that port [looks like a single Redis](clients.md#replace-a-single-redis). Give all nodes the same value.",
			codec: boolean(func(c *Config) *bool { return &c.ClusterCommands }),
		}, {
			Name: "cluster.list-replicas", Group: groupPlaces,
			Doc:   "List the cluster replica port in the slot map, for [reads from replicas](clients.md#read-from-replicas). Give all nodes the same value.",
			codec: boolean(func(c *Config) *bool { return &c.ClusterListReplicas }),
		}, {
			Name: "cluster.replica-listen", Group: groupPlaces,
			Doc:   "Address of the cluster replica port, which `cluster.list-replicas` opens. Offset: 2000.",
			codec: address(true, false, func(c *Config) *string { return &c.ClusterReplicaListen }),
		}, {
			Name: "cluster.replica-advertise", Group: groupPlaces,
			Doc:   "Announced address of the cluster replica port. It follows `advertise`, but is required if `advertise` has another port than `listen`.",
			codec: advertised(func(c *Config) *string { return &c.ClusterReplicaAdvertise }),
		},
	}
}

// checkListReplicas refuses to list a replica that clients could not use, and an address for a port that stays closed.
func (c Config) checkListReplicas() error {
	if !c.ClusterListReplicas {
		if c.ClusterReplicaListen != "" || c.ClusterReplicaAdvertise != "" {
			return &Error{Setting: "cluster.list-replicas", Value: "no", Expected: "yes, because cluster.replica-listen or cluster.replica-advertise is set"}
		}
		return nil
	}
	if !c.ClusterCommands {
		return &Error{Setting: "cluster.list-replicas", Value: "yes", Expected: "no, because a node without cluster.commands has no slot map"}
	}
	_, bound, _ := splitAddress(c.Listen) // addresses reports the error
	if _, port, err := splitAddress(c.Advertise); err == nil && port != bound && c.ClusterReplicaAdvertise == "" {
		return &Error{
			Setting:  "cluster.replica-advertise",
			Expected: "the host:port at which clients reach the cluster replica port, because advertise has another port than listen",
		}
	}
	return nil
}
