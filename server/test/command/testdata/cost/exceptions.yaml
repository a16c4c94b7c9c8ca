# The commands whose cost grows more than TestCosts allows. make docs writes them into docs/commands.md, so write "when" and "reason" for users.
# The test fails if a listed command is no exception any more.
#
#   commands  For each key of commands.yaml, the first words of its commands, or "any".
#   only      The tags that a count must have. A failure prints them: the history, the cluster, the way and the unit.
#   title     Replaces the names of the commands in the manual.

- commands: {hash: [HSCAN, HRANDFIELD], set: [SSCAN, SRANDMEMBER, SPOP], sorted set: [ZSCAN, ZRANDMEMBER]}
  only: [restarted, rows read or bytes read]
  when: The first call on a key
  reason: The node reads all elements, and caches their names. It repeats that after every 110,000 scanned elements or 55,000 picks.

- commands:
    sorted set: [ZRANK, ZREVRANK, ZCOUNT]
    ranks: [ZRANK]
    names: [ZLEXCOUNT]
    stream group: [XPENDING, XINFO GROUPS, XINFO CONSUMERS, XINFO STREAM]
    claiming group: [XREADGROUP]
  only: [restarted, rows read or bytes read]
  when: The first call on a key
  reason: The node counts all members or pending entries. It keeps the counts for 4 to 32 keys of a type in each partition.

- commands: {ranks: [ZRANGE, ZREVRANGE, ZREMRANGEBYRANK, ZRANGEBYSCORE, ZREVRANGEBYSCORE], names: [ZRANGEBYLEX, ZREVRANGEBYLEX]}
  only: [restarted, rows read or bytes read]
  when: The first call with an index or offset beyond 1,000
  reason: The node counts all members, as for `ZRANK`. Later calls read a few hundred members.

- commands: {list indexes: [LINDEX K $half, LSET K $half, LRANGE K $half]}
  only: [restarted, rows read or bytes read]
  when: The first call with an index over 1,024 from both ends
  reason: The node counts all elements, as for `ZRANK`. Later calls read a few hundred elements.

- title: Ranges and ranks of a sorted set
  commands: {sorted set: [any]}
  only: [thinned, rows skipped]
  when: After thousands of scattered removals
  reason: The command also reads the removed members of its range until a compaction has dropped them.

- title: "`HLEN`, and scripts on a hash"
  commands: {hash with an expired field: [any]}
  only: [restarted, rows read or bytes read]
  when: The first call after a field has expired
  reason: The node reads all fields, and keeps their expiries for 4 to 32 hashes in each partition. It reads them again after 12,000 or more expiries.

- title: Scripts
  commands: {hash: [EVAL]}
  only: [cluster, thinned or trimmed or recreated]
  when: In a cluster, after naming over 256 elements of a key with up to 1,024 elements
  reason: The script loads the whole key, including its deleted elements.

- title: Ranges, ranks and random picks
  commands: {ranks: [any], stream: [any], set: [SRANDMEMBER]}
  only: [many, rows read or bytes read]
  when: After 64 ranges or ranks, or 256 picks, of one key in `MULTI` or a script
  reason: The operation loads the whole key if the key has at most 64 elements for each range or rank, or 16 for each pick.

- commands: {two large sets: [SINTERCARD, ZINTERCARD]}
  only: [two slots]
  when: With `LIMIT`, in a script over several slots
  reason: The command may read up to 16,000 members of the smallest key, and look them up in the other keys.

- commands: {set: [RENAME, MOVE], string: [RENAME, RENAMENX, COPY, MOVE]}
  when: Always
  reason: The command [reads and writes the whole value](#large-commands).

- commands: {database: [SWAPDB]}
  when: Always
  reason: The command rewrites every key of both databases.

- commands: {string: [APPEND, SETRANGE, SETBIT, BITFIELD]}
  when: The first change of a string of over 16 KB that `SET` has stored
  reason: The command converts the whole string to [pages](#large-strings-and-bitmaps).

- commands: {string: [GETRANGE, GETBIT, BITFIELD_RO]}
  when: On a string that `SET` has stored
  reason: The command reads the whole string, unless the node has [cached it](design/commands.md#pages).

- commands: {HyperLogLog: [PFADD K a, PFMERGE]}
  only: [bytes written or bytes sent]
  when: The HyperLogLog changes
  reason: The command writes the whole value of up to 12 KB, so add many elements with one command.

- commands: {stream group: [XGROUP DELCONSUMER K g x]}
  when: The consumer has pending entries
  reason: The command deletes each pending entry.

- commands: {JSON object: [JSON.OBJLEN K .members]}
  only: [grown, rows read or bytes read]
  when: Members were added or changed since the object was saved
  reason: The command reads these members, and the members of over 1 KB.

- commands: {saved JSON object: [JSON.OBJLEN]}
  only: [grown, cluster, restarted, rows read or bytes read]
  when: In a cluster, the first call after saving an object that had many edits
  reason: The command also reads the replaced members, until they are purged.

- commands: {saved JSON object: [JSON.GET, JSON.OBJKEYS, JSON.OBJLEN]}
  only: [thinned]
  when: On a whole object, after deleting members that were saved with it
  reason: The command also reads the deleted members until you save the object again. After a concurrent save, it reads other deleted members too.
