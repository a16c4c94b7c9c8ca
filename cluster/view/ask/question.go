package ask

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/repair"
)

// Question is the kind of a question, as wire.Ask.What. The values are on the wire, so they stay the same among releases that share a cluster.
type Question uint8

// All questions, with the bytes of question and answer. Integers are big-endian.
const (
	// Scan: db u8 | cursor u64 | end u32 | count u32 -> next u64 | (type u8 | uvarint len | name)*
	Scan Question = 1
	// Counts: db u8 -> (slot u16 | keys u32)*, for the slots with keys of which the node is the primary
	Counts Question = 2
	// Key: db u8 | slot u16 | name -> database's tombstone | found u8 | found: uvarint bytes | uvarint bytes of the value |
	// uvarint len | row without values | uvarint elements | the latest's stamp | (for u64 | uvarint rows | uvarint bytes | stamp)*.
	// A stamp is hlc u64 | node u64 | incarnation u64. In the row, each sibling has its size as a uvarint in the place of its value.
	Key Question = 3
	// Secret: -> K0 u64 | K1 u64, the cluster's hash secret. Only members get it.
	Secret Question = 4
	// Usage: -> u64*, the fields of cluster.Usage
	Usage Question = 5
	// Permission (6) is asked and answered by the cores of a partition.
	Permission Question = dynamo.AskPermission
	// Wait: since u64 | (uvarint len | queue)* -> nothing, once one of the keys is written
	Wait Question = 7
	// WaitEnd has the ID of the Wait that ends, and names the queues whose next waiter is to be woken. It gets no answer.
	WaitEnd Question = 8
	// Round (10) is asked and answered by the cores of a partition.
	Round Question = repair.AskRound
	// Copies: 1 -> repairs left u32 | (flags u8)*, one for each partition | (node u64)*, the members that it cannot reach
	Copies Question = 11
	// Repair: (partition u16)* -> u32, how many of these partitions the node repairs
	Repair Question = 12
	// Reachable: -> u8, 1 if the asked node takes the asking node for alive
	Reachable Question = 13
	// Scrub: begin u8 -> node u64 | running u64 | u64*, the fields of maintain.Scrub
	Scrub Question = 14
	// Receipt: receipt.Name | after hlc u64 -> verdict u8 | receipt
	Receipt Question = 15

	// ScriptLoad: source -> nothing
	ScriptLoad Question = 24
	// ScriptSource: hash -> source; nothing if the node lacks the script
	ScriptSource Question = 25
	// ScriptFlush: -> nothing
	ScriptFlush Question = 26
	// ScriptKill: -> one byte if a script was ended
	ScriptKill Question = 27

	// Page: the body of Scan | epoch u64 | began hlc u64 | (first slot u16 | end u16)* -> status u8 | next u64 | uvarint dead rows |
	// (cursor u64 | version u64 | type u8 | uvarint len | name)*. Package keyspace defines the status. The ranges are
	// slots to leave out.
	Page Question = 16
	// Census: db u8 | epoch u64 | began hlc u64 | position u64 | (first slot u16 | end u16)* -> status u8 | position u64 |
	// (uvarint index of the range | uvarint keys | uvarint digest)*
	Census Question = 17
	// Scanned: layout u64 -> layout u64 | (moved u8)*. A layout is a hash of a ring. The answer has the layout under which the node has lately
	// served a cluster client's SCAN: 0 for several, and nothing for none. It may add for each partition whether the primary differs in the
	// layout of the question.
	Scanned Question = 18
	// SlotMaps: a client -> the slot maps that the node has handed out. Package server/routing/oldmap has the bytes.
	SlotMaps Question = 19
	// Databases: -> (keys u64 | keys with an expiry u64)*, of the node's store, for each database
	Databases Question = 20
	// Measure: JSON with a cursor and prefixes -> JSON with the number and the size of the next keys. Package keyspace has the fields.
	Measure Question = 21
	// SyncLog: (node u64)* -> node u64 | uptime in ns u64 | (ns u64)*, once the node has synced its log. The last numbers say how long
	// ago each named node's last message came.
	SyncLog Question = 32
	// Occupancy: -> epoch u64 | (databases u16)*, for each partition a bit for each database that may have keys
	Occupancy Question = 33
	// Backup: JSON that names a backup and may begin it or take a step of it -> JSON with its progress
	Backup Question = 64
	// Stats: -> JSON with the node's counters
	Stats Question = 65
	// Activity: JSON that limits the answer -> JSON with the node's slow commands, hot keys and clients
	Activity Question = 66
	// Restore: JSON with a step of a restore -> JSON with its progress
	Restore Question = 67
	// Sentinel: JSON with the asking node's report -> JSON with the asked node's report; nothing if it is no Sentinel
	Sentinel Question = 68
	// Tier: JSON that may begin or end a recall -> JSON with the state of the node's storage tier
	Tier Question = 69
	// Clients: JSON with a CLIENT command on other clients -> JSON with a page of its result
	Clients Question = 70
	// Vitals: probe the tier u8 -> full u8 | sync in ns u64 | log write in ns u64 | lag in ns u64 | sickness.Tier u8
	Vitals Question = 80
	// Behind: -> u8, 1 if the asked node knows of writes that the asking node has missed
	Behind Question = 81
	// DelayDeletes: -> nothing. The asking node is using up its disk reserve, so the asked node delays its clients' deletes for a moment.
	DelayDeletes Question = 82
	// ExpiryDelay: ns u32, how long clients must wait for each expiry that they set. It gets no answer.
	ExpiryDelay Question = 83
	// Probe: -> nothing, at once.
	Probe Question = 84
	// Clock: the asking node's vote -> the asked node's vote. A vote is wall ms u64 | present ms u64 | era u8 | confirmed u8.
	Clock Question = 90
	// Audit: (partition u16)*, the partitions to audit now -> JSON with the node's id and its maintain.Audit
	Audit Question = 96
	// Readable: uvarint len | lo | hi -> the key up to which the node has read its rows of that span; an error if it cannot
	Readable Question = 97
	// Load: a question of package bulkload -> a page of stored rows
	Load Question = 112
	// Snapshot: a step of a snapshot -> its result. Package cluster/snapshot has the bytes.
	Snapshot Question = 113
	// WaitKey: key hash u64, of a key that a client of the asking node waits for. It gets no answer.
	// An empty body says that the node announces further keys only to their replicas.
	WaitKey Question = 120
	// WaitYield: queue -> nothing, once the queue's waiters have taken their elements
	WaitYield Question = 121
	// WaitRest: the ID u64 of a Wait whose waiter was woken and has found nothing. It gets no answer.
	WaitRest Question = 122
	// WaitServed: wake u8 | row key -> nothing, once the woken waiters of the key have their replies.
	WaitServed Question = 123
	// Uses: u64*, the uses of keys that package evict defines. It gets no answer.
	Uses Question = 124
	// Tracking: keys that the asking node's clients cache, or changes of such keys. It gets no answer.
	// Package server/tracking has the bytes.
	Tracking Question = 125
	// Outbox: records that the asked node owns -> whether it has delivered them. Package cluster/outbox has the bytes.
	Outbox Question = 126
	// Catalog: a message of package catalog -> its answer, which is never empty
	Catalog Question = 128
)
