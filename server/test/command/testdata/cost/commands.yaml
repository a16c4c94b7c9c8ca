# The keys and commands of TestCosts. To run one key: go test -run 'TestCosts/^hash$' ./server/test/command
#
# A key has the elements e001 to e100, with the values, scores and stream ids 1 to 100. Its history adds about 200 or 20,000 fillers:
#
#   grown      The fillers lie between the elements.
#   thinned    The fillers lay between the elements, and were deleted.
#   trimmed    The fillers lay at both ends, and were deleted. About 500 others remain, so that replies are streamed.
#   recreated  The key was deleted, and created again without fillers.
#   emptied    All elements were deleted too.
#
# "create", "add" and "finish" build the key, and "remove" deletes the fillers. They run for each element if they have $name, $score, $value,
# $id or $bit. A filler that will be deleted has the value 0. "short" is the history for go test -short, and "policy" is maxmemory-policy.
#
# A line is "command => reply", or several of these with " ; " between them. It runs several times, so it must undo its changes.
#
#   whole       before a command: COMMAND DOCS of Redis 8 lets its cost grow with the live elements, or its reply has the whole value.
#               Do not use it for an option that limits the work of Redis, such as LIMIT, whatever COMMAND DOCS says of the command.
#   once        before a line: it runs only after a restart, on a copy of the grown key, and need not undo its changes.
#   standalone  after "once": a cluster refuses the line.
#
# "many" is a line of reads. One operation runs each read for every twelfth element of the large key, and the first reply is checked.
#
# K is the key, and T is another key. $size is 200 or 20,000, $half is half of it, and $most is 50 less. $text is a string of 100 times
# $size bytes, and $array is a JSON array of $size numbers. $reply is the previous reply, and $first and $second are its items.
# In a reply, * is any text and # is a positive number. "3 items" is any array of that length. "all" is a number or a length of 100 or more.

- name: database
  histories: [grown]
  add: SET {c}$name $value
  lines: |
    SET T 1 => OK ; GET T => "1" ; GETSET T 2 => "1" ; GETEX T EX 90000 => "2" ; GETDEL T => "2"
    SETNX T 1 => :1 ; SETEX T 90000 2 => OK ; PSETEX T 90000000 3 => OK ; DELIFEQ T 3 => :1
    MSETNX K 1 T 2 => :1 ; MSET K 3 T 4 => OK ; MSETEX 2 K 5 T 6 EX 90000 => :1 ; MGET K T => ["5" "6"] ; DEL K T => :2
    INCR T => :1 ; INCRBY T 5 => :6 ; DECR T => :5 ; DECRBY T 2 => :3 ; INCREX T => [:4 :1] ; INCRBYFLOAT T 0.5 => "4.5" ; DELEX T IFEQ 4.5 => :1
    once SET cart:{c} a => OK ; GETCTX cart:{c} => 2 items ; DELCTX cart:{c} $first => :1
    once DBSIZE => all ; RANDOMKEY => "{*" ; SCAN 0 => ["#" *] ; FLUSHDB => OK
    once standalone SWAPDB 0 1 => OK

- name: string
  histories: [grown]
  policy: allkeys-lfu
  create: SET K $text
  lines: |
    EXISTS K => :1 ; TOUCH K => :1 ; TYPE K => string ; STRLEN K => all ; MEMORY USAGE K => all
    OBJECT ENCODING K => "raw" ; OBJECT REFCOUNT K => :1
    EXPIRE K 90000 => :1 ; TTL K => :# ; PTTL K => :# ; EXPIRETIME K => :# ; PEXPIRETIME K => :# ; PERSIST K => :1
    PEXPIRE K 90000000 => :1 ; EXPIREAT K 9000000000 => :1 ; PEXPIREAT K 9000000000001 => :1 ; PERSIST K => :1
    SETNX K v => :0 ; SET K v NX => nil
    GETRANGE K 5000 5002 => "xxx" ; GETBIT K 1 => :1 ; BITFIELD_RO K GET u8 800 => [:120]
    whole GET K => all ; whole GETEX K EX 90000 => all ; whole DIGEST K => "*" ; whole BITCOUNT K => all ; whole BITOP NOT T K => all
    once SET T x => OK ; whole LCS K T LEN => :1
    once OBJECT FREQ K => :* ; WATCH K => OK
    once APPEND K x => all
    once SETRANGE K 5000 y => all
    once SETBIT K 0 1 => :0
    once BITFIELD K INCRBY u8 800 1 => [:121]
    once SET K v => OK
    once DEL K => :1
    once UNLINK K => :1
    once RENAME K T => OK ; RENAMENX T K => :1 ; COPY K T => :1 ; MOVE K 1 => :1

- name: paged string
  histories: [grown]
  short: grown
  policy: allkeys-lru
  create: SET K $text
  finish: APPEND K x
  lines: |
    EXISTS K => :1 ; TYPE K => string ; STRLEN K => all ; MEMORY USAGE K => all ; OBJECT ENCODING K => "raw" ; SET K v NX => nil
    EXPIRE K 90000 => :1 ; TTL K => :# ; PERSIST K => :1
    GETRANGE K -9000 -8998 => "xxx" ; SUBSTR K 5000 5002 => "xxx" ; GETBIT K 1 => :1 ; BITFIELD_RO K GET u8 800 => [:120]
    BITCOUNT K 5000 5009 => :40 ; BITPOS K 1 => :1 ; BITPOS K 0 7000 => :56000
    SETBIT K 80000 1 => :0 ; BITFIELD K INCRBY u8 80000 1 => [:249] ; SETRANGE K 10000 x => all ; APPEND K x => all
    whole GET K => all
    once APPEND K x => all ; OBJECT IDLETIME K => :0
    once SET K v => OK
    once UNLINK K => :1

# Each element is a page.
- name: bitmap
  histories: [grown]
  short: grown
  add: SETBIT K $bit 1
  many: GETBIT K $bit => :1

- name: HyperLogLog
  histories: [grown]
  add: PFADD K $name
  lines: |
    PFCOUNT K => all ; PFADD K e007 => :0
    once PFADD K a b c d e f g h => :1
    once PFMERGE T K => OK

- name: hash
  histories: [grown, thinned, trimmed, recreated]
  add: HSET K $name $value
  remove: HDEL K $name
  many: HGET K $name => "1"
  lines: |
    HGET K e007 => "7" ; HMGET K e007 none => ["7" nil] ; HEXISTS K e007 => :1 ; HSTRLEN K e007 => :1 ; HLEN K => all
    HDEL K e050 => :1 ; HSET K e050 1 => :1 ; HGETDEL K FIELDS 1 e050 => ["1"] ; HSETNX K e050 50 => :1
    HINCRBY K e009 1 => :10 ; HINCRBYFLOAT K e009 0.5 => "10.5" ; HMSET K e009 9 => OK
    EXPIRE K 90000 => :1 ; HSET K new 1 => :1 ; HDEL K new => :1 ; TTL K => :# ; PERSIST K => :1
    EXISTS K => :1 ; TYPE K => hash ; MEMORY USAGE K => all ; OBJECT ENCODING K => "*"
    HRANDFIELD K => "e*" ; HRANDFIELD K -5 WITHVALUES => 10 items
    HSCAN K 0 => [* ["e*]] ; HSCAN K $first COUNT 100 => [* ["e*]]
    EVAL table.foreach({('x'):rep(300):byte(1,300)},function(i)redis.call('HGET',KEYS[1],i)end)return(1) 1 K => :1
    whole HGETALL K => all ; whole HKEYS K => all ; whole HVALS K => all ; whole DUMP K => all
    once WATCH K => OK ; SCAN 0 COUNT 20000 => [*"{c}K"*] ; KEYS *K => ["{c}K"] ; DBSIZE => :#
    once UNLINK K => :1 ; HSET K f v => :1
    once SET K v => OK

- name: hash with TTLs
  histories: [grown, thinned]
  add: HSETEX K EX 90000 FIELDS 1 $name $value
  remove: HDEL K $name
  many: HTTL K FIELDS 1 $name => [:#]
  lines: |
    HTTL K FIELDS 1 e011 => [:#] ; HPTTL K FIELDS 1 e011 => [:#] ; HEXPIRETIME K FIELDS 1 e011 => [:#] ; HPEXPIRETIME K FIELDS 1 e011 => [:#]
    HPERSIST K FIELDS 1 e011 => [:1] ; HEXPIRE K 90000 FIELDS 1 e011 => [:1] ; HPEXPIRE K 90000000 FIELDS 1 e011 => [:1]
    HEXPIREAT K 9000000000 FIELDS 1 e011 => [:1] ; HPEXPIREAT K 9000000000001 FIELDS 1 e011 => [:1]
    HGETEX K EX 90000 FIELDS 1 e013 => ["13"] ; HSETEX K EX 90000 FIELDS 1 e013 13 => :1 ; HLEN K => all

# Each command takes 20 ms, so the field "brief" expires before the next command.
# Another field has an expiry already, so a restarted node has to read the expiries.
- name: hash with an expired field
  histories: [grown]
  add: HSET K $name $value
  finish: HEXPIRE K 90000 FIELDS 1 e013
  lines: |
    HSETEX K PX 10 FIELDS 1 brief 1 => :1 ; HGET K brief => nil ; HSET K e007 7 => :0 ; EXISTS K => :1 ; HLEN K => all

- name: set
  histories: [grown, thinned, trimmed, recreated]
  short: thinned
  create: SADD {c}few e007 other
  add: SADD K $name
  remove: SREM K $name
  many: SISMEMBER K $name => :1 ; SRANDMEMBER K => "e*"
  lines: |
    SISMEMBER K e007 => :1 ; SMISMEMBER K e007 none => [:1 :0] ; SCARD K => all
    SREM K e050 => :1 ; SADD K e050 => :1 ; SMOVE K T e050 => :1 ; SMOVE T K e050 => :1
    SRANDMEMBER K => "e*" ; SRANDMEMBER K 5 => 5 items
    SPOP K => "e*" ; SADD K $reply => :1 ; SPOP K 2 => 2 items ; SADD K $first $second => :2
    SRANDMEMBER K -1100 => 1100 items
    OBJECT ENCODING K => "hashtable" ; SINTERCARD 1 K => all
    SSCAN K 0 => [* ["e*]]
    SINTER K {c}few => ["e007"] ; SINTERCARD 2 K {c}few => :1 ; SDIFF {c}few K => ["other"]
    SINTERSTORE T K {c}few => :1 ; SDIFFSTORE T {c}few K => :1 ; DEL T => :1
    whole SMEMBERS K => all ; whole SUNION K {c}few => all ; whole SDIFF K T => all ; whole SUNIONSTORE {c}union K => all
    once whole DUMP K => all ; whole RESTORE T 0 $reply => OK
    once DUMP {c}few => "*" ; RESTORE-ASKING K 0 $reply REPLACE => OK
    once RENAME K T => OK
    once MOVE K 1 => :1

# The first members of the other set are not in K.
- name: two large sets
  histories: [grown]
  short: grown
  add: SADD K $name ; SADD {c}other $name a$name ; ZADD {c}zset $score $name
  lines: |
    SINTERCARD 2 K {c}other LIMIT 5 => :5 ; ZINTERCARD 2 K {c}zset LIMIT 5 => :5 ; ZINTERCARD 2 {c}zset {c}other LIMIT 5 => :5

- name: sorted set
  histories: [grown, thinned, trimmed, recreated]
  short: grown
  create: ZADD {c}few 1 e007 2 other
  add: ZADD K $score $name
  remove: ZREM K $name
  many: ZSCORE K $name => "1"
  lines: |
    ZSCORE K e007 => "7" ; ZMSCORE K e007 none => ["7" nil] ; ZCARD K => all ; ZLEXCOUNT K - + => all
    ZREM K e050 => :1 ; ZADD K 49 e050 => :1 ; ZINCRBY K 1 e050 => "50"
    ZRANK K e050 => :#
    ZREVRANK K e050 => :#
    ZCOUNT K 5 50 => :#
    ZRANGE K 0 9 => 10 items ; ZRANGE K -10 -1 => 10 items ; ZREVRANGE K 0 9 => 10 items ; ZRANGE K -5 9999999 => 5 items
    ZRANGEBYSCORE K 50 +inf LIMIT 2 5 => 5 items ; ZREVRANGEBYSCORE K 50 -inf LIMIT 0 5 => 5 items ; ZRANGEBYSCORE K -inf 1 => ["e001"]
    ZRANGEBYLEX K [e030 + LIMIT 0 5 => 5 items ; ZREVRANGEBYLEX K + - LIMIT 0 5 => 5 items
    ZREMRANGEBYSCORE K -inf 1 => :1 ; ZREMRANGEBYLEX K [e050 [e050 => :1 ; ZREMRANGEBYRANK K -1 -1 => :1 ; ZADD K 1 e001 50 e050 100 e100 => :3
    ZPOPMIN K => ["e001" "1"] ; ZPOPMAX K => ["e100" "100"] ; ZADD K 1 e001 100 e100 => :2
    BZPOPMIN K 1 => [* "e001" "1"] ; BZPOPMAX K 1 => [* "e100" "100"] ; ZADD K 1 e001 100 e100 => :2
    ZMPOP 1 K MIN => [*"e001"*] ; BZMPOP 1 1 K MAX => [*"e100"*] ; ZADD K 1 e001 100 e100 => :2
    ZRANDMEMBER K => "e*"
    ZRANGEBYSCORE K -inf +inf LIMIT -1 5 => [] ; OBJECT ENCODING K => "*" ; ZINTERCARD 1 K LIMIT 5 => :5
    SORT K BY nosort LIMIT 2 5 => 5 items ; SORT_RO K BY nosort DESC LIMIT 0 1 GET # GET {c}of* => ["e100" nil]
    ZSCAN K 0 => [* ["e*]]
    ZINTER 2 K {c}few => ["e007"] ; ZINTERCARD 2 K {c}few => :1 ; ZDIFF 2 {c}few K => ["other"]
    ZRANGESTORE T K 0 9 => :10 ; ZINTERSTORE T 2 K {c}few => :1 ; ZDIFFSTORE T 2 {c}few K => :1
    whole ZRANGE K 0 -1 => all ; whole ZRANGEBYSCORE K -inf +inf => all ; whole ZUNION 1 K => all ; whole ZUNIONSTORE T 1 K => all

- name: ranks
  histories: [grown]
  add: ZADD K $score $name
  finish: ZRANGESTORE {c}1 K 0 99 ; COPY {c}1 {c}2 ; COPY {c}1 {c}3 ; COPY {c}1 {c}4
  many: ZRANK K $name => :0 ; ZRANGEBYSCORE K $score $score => ["e001"]
  lines: |
    ZRANGE K $half $half => ["e051"] ; ZRANGE K -$half $half => ["e051"] ; ZRANGE K $most -1 => 50 items ; ZRANGE K 3 -$most => 48 items
    ZREVRANGE K $half $half => 1 items
    ZRANGEBYSCORE K -inf +inf LIMIT $half 1 => ["e051"]
    ZREVRANGEBYSCORE K 100 (0 LIMIT $half 5 => 5 items
    ZREMRANGEBYRANK K $half $half => :1 ; ZADD K 51 e051 => :1
    ZRANK K e020 => :# ; ZRANK {c}1 e001 => :0 ; ZRANK {c}2 e001 => :0 ; ZRANK {c}3 e001 => :0 ; ZRANK {c}4 e001 => :0

- name: names
  histories: [grown]
  short: grown
  add: ZADD K 0 $name
  lines: |
    ZLEXCOUNT K [e005 [e050 => :# ; ZLEXCOUNT K (e099 + => :#
    ZRANGEBYLEX K [e001 + LIMIT $half 5 => 5 items
    ZREVRANGEBYLEX K [e100 - LIMIT $half 5 => 5 items

- name: geo
  histories: [grown, trimmed]
  add: GEOADD K $score 10 $name
  remove: ZREM K $name
  lines: |
    GEOADD K 7 11 new => :1 ; GEOPOS K new => [["*" "*"]] ; GEOHASH K new => ["s*"] ; GEODIST K new e007 km => "111.*" ; ZREM K new => :1
    GEOSEARCH K FROMLONLAT 100 10 BYBOX 8 8 km => ["e100"] ; GEOSEARCHSTORE T K FROMMEMBER e100 BYRADIUS 4 km => :1
    GEORADIUS K 100 10 4 km => ["e100"] ; GEORADIUS_RO K 100 10 4 km => ["e100"] ; GEORADIUS K 50 10 19000 km COUNT 3 ANY => 3 items
    GEORADIUSBYMEMBER K e050 4 km => ["e050"] ; GEORADIUSBYMEMBER_RO K e050 4 km => ["e050"]

- name: list
  histories: [grown, thinned, trimmed, recreated]
  short: trimmed
  add: RPUSH K $value
  remove: LREM K 0 0
  lines: |
    LLEN K => all ; LINDEX K 0 => "1" ; LINDEX K -1 => "100" ; LINDEX K 50 => "*" ; LPOS K 2 => :#
    LRANGE K 0 9 => 10 items ; LRANGE K -10 -1 => 10 items ; LRANGE K -5 9999999 => 5 items
    LPUSH K a => all ; LSET K 0 b => OK ; LPOP K => "b" ; RPUSH K a b => all ; RPOP K 2 => ["b" "a"]
    LPUSHX K a => all ; RPUSHX K a => all ; LTRIM K 1 -2 => OK ; LTRIM K -9999999 9999999 => OK
    LINSERT K AFTER 1 a => all ; LREM K 1 a => :1
    whole LRANGE K 0 -1 => all ; whole LPOS K none => nil ; RPUSH K a => all ; whole LREM K 0 a => :1
    whole SORT K LIMIT 0 1 => ["1"] ; whole SORT_RO K DESC LIMIT 0 1 => ["100"]
    SORT K BY nosort GET # LIMIT 0 1 => ["1"] ; SORT K BY nosort DESC LIMIT 0 1 GET {c}of* => [nil] ; OBJECT ENCODING K => "quicklist"
    LMOVE K T LEFT LEFT => "1" ; RPOPLPUSH T K => "1" ; RPOPLPUSH K T => "100" ; LMOVE T K LEFT RIGHT => "100"
    BRPOPLPUSH K K 1 => "100" ; BLMOVE K K LEFT RIGHT 1 => "100"
    BLPOP K 1 => [* "1"] ; BRPOP K 1 => [* "100"] ; LPUSH K 1 => :# ; RPUSH K 100 => all
    LMPOP 1 K LEFT => [* ["1"]] ; BLMPOP 1 1 K RIGHT => [* ["100"]] ; LPUSH K 1 => :# ; RPUSH K 100 => all

# Redis walks to an index, so these lines ask more of Rondo than Redis documents.
- name: list indexes
  histories: [grown]
  add: RPUSH K $value
  lines: |
    LINDEX K $half => "51" ; LINDEX K -$half => "51"
    LSET K $half 51 => OK
    LPOS K none MAXLEN 50 => nil ; LPOS K 100 RANK -1 => all
    LINDEX K $most => "*" ; LSET K $most $reply => OK ; LINDEX K -$most => "*"
    LRANGE K $half $half => ["51"] ; LRANGE K $half -$half => ["51"] ; LRANGE K -$half $half => ["51"]
    LRANGE K $most -1 => 50 items ; LRANGE K 3 -$most => 48 items ; LRANGE K $most 9999999 => 50 items ; LRANGE K -9999999 -$most => 51 items

- name: empty queues
  histories: [emptied]
  add: RPUSH K $value ; SADD {c}set $name ; ZADD {c}zset $score $name
  remove: LPOP K ; SREM {c}set $name ; ZREM {c}zset $name
  lines: |
    EXISTS K => :0 ; LPOP K => nil ; LRANGE K 0 -1 => [] ; LPUSH K a b => :2 ; LRANGE K 0 -1 => ["b" "a"] ; LREM K 0 b => :1 ; RPOP K => "a"
    SPOP {c}set => nil ; SADD {c}set a => :1 ; SMEMBERS {c}set => ["a"] ; SPOP {c}set => "a"
    ZPOPMIN {c}zset => [] ; ZADD {c}zset 200 a => :1 ; ZRANGE {c}zset 0 -1 => ["a"] ; ZPOPMIN {c}zset => ["a" "200"]
    SADD {c}set a => :1 ; COPY {c}set T => :1 ; DEL {c}set T => :2

- name: stream
  histories: [grown, thinned, trimmed]
  add: XADD K $id f v
  remove: XDEL K $id
  many: XRANGE K $id $id => [*]
  lines: |
    XLEN K => all ; XRANGE K - + COUNT 5 => 5 items ; XREVRANGE K + - COUNT 5 => 5 items ; XRANGE K 50 + COUNT 5 => 5 items
    XREAD COUNT 5 STREAMS K 50 => [["{c}K" [["5*]]] ; XINFO STREAM K => ["length" :# *]
    XADD K * f v => "#-*" ; XDEL K $reply => :1 ; XADD K * f v => "#-*" ; XDELEX K IDS 1 $reply => [:1]
    XADD K * f v => "#-*" ; XSETID K $reply => OK
    whole XRANGE K - + => all
    XADD K MAXLEN ~ 5 LIMIT 2 * f v => "#-*" ; XTRIM K MAXLEN ~ 5 LIMIT 2 => :*
    once XADD K MINID 1-1 * f v => "#-*"

# All entries are pending, except the deleted fillers, which are acknowledged.
- name: stream group
  histories: [grown, trimmed]
  add: XADD K $id f v
  finish: XGROUP CREATE K g 0 ; XREADGROUP GROUP g x STREAMS K >
  remove: XACK K g $id
  lines: |
    XADD K * f v => "#-*" ; XREADGROUP GROUP g y COUNT 5 STREAMS K > => [[*"f"*]] ; XGROUP DELCONSUMER K g y => :1
    XADD K * f v => "#-*" ; XCLAIM K g y 0 $reply FORCE JUSTID => 1 items ; XACKDEL K g IDS 1 $first => [:1]
    XREADGROUP GROUP g x COUNT 5 STREAMS K 0 => [[*"1-0"*]] ; XPENDING K g 50 + 5 => 5 items ; XPENDING K g - + 5 x => 5 items
    XACK K g 50-0 => :1 ; XCLAIM K g x 0 50-0 FORCE => 1 items ; XAUTOCLAIM K g x 0 50 COUNT 2 => [*"50-0"*]
    XGROUP CREATE K h $ => OK ; XGROUP SETID K h 50 => OK ; XGROUP CREATECONSUMER K h z => :1 ; XGROUP DESTROY K h => :1
    XPENDING K g => [:# "1-0" *]
    XINFO GROUPS K => 1 items
    XINFO CONSUMERS K g => [["name" "x" *]
    XINFO STREAM K FULL => ["length" :# *]
    once XACK K g 1-0 => :1 ; XADD K ACKED MAXLEN ~ 5 LIMIT 1 * f v => "#-*" ; XTRIM K DELREF MAXLEN ~ 5 LIMIT 1 => :1
    once XGROUP DELCONSUMER K g x => all

# All entries are pending in a group that is read with CLAIM.
- name: claiming group
  histories: [grown]
  add: XADD K $id f v
  finish: XGROUP CREATE K g 0 ; XREADGROUP GROUP g x CLAIM 0 STREAMS K >
  lines: |
    XNACK K g SILENT IDS 1 50-0 => :1 ; XREADGROUP GROUP g x CLAIM 9000000 STREAMS K > => [[*"50-0"*]]
    XREADGROUP GROUP g x COUNT 5 CLAIM 0 STREAMS K > => [[*"f"*]]

- name: JSON object
  histories: [grown, thinned]
  create: JSON.SET K $ {"text":"a","flag":true,"list":[1],"members":{}}
  add: JSON.SET K $.members.$name $value
  remove: JSON.DEL K $.members.$name
  many: JSON.GET K $.members.$name => "[1]"
  lines: |
    JSON.GET K $.members.e007 => "[7]" ; JSON.MGET K T $.members.e007 => ["[7]" nil] ; JSON.RESP K .members.e007 => :7
    JSON.TYPE K .members => *object* ; JSON.DEBUG MEMORY K .text => :#
    JSON.DEL K $.members.e050 => :1 ; JSON.SET K $.members.e050 1 => OK ; JSON.FORGET K $.members.e050 => :1 ; JSON.MSET K $.members.e050 50 => OK
    JSON.CLEAR K $.members.e009 => :1 ; JSON.NUMINCRBY K $.members.e009 2 => "[2]" ; JSON.NUMMULTBY K $.members.e009 2 => "[4]"
    JSON.MERGE K $ {"members":{"e009":3}} => OK ; JSON.NUMPOWBY K $.members.e009 2 => "[9]"
    JSON.STRAPPEND K $.text "a" => [:#] ; JSON.STRLEN K $.text => [:#] ; JSON.TOGGLE K $.flag => [:*]
    JSON.ARRAPPEND K $.list 2 => [:2] ; JSON.ARRPOP K $.list => ["2"]
    JSON.OBJKEYS K => 4 items ; JSON.OBJLEN K . => :4
    JSON.OBJLEN K .members => all
    whole JSON.GET K => all ; whole JSON.OBJKEYS K .members => all

- name: saved JSON object
  histories: [grown, thinned]
  create: JSON.SET K $ {}
  add: JSON.SET K $.$name $value
  finish: EVAL return(redis.call('JSON.SET',KEYS[1],'$',redis.call('JSON.GET',KEYS[1]))) 1 K
  remove: JSON.DEL K $.$name
  lines: |
    JSON.GET K $.e007 => "[7]"
    once JSON.SET K $.e008 0 => OK ; JSON.NUMINCRBY K $.e009 1 => "[10]" ; JSON.DEL K $.e010 => :1 ; JSON.SET K $.new 1 => OK
    JSON.OBJLEN K => all
    whole JSON.GET K => all ; whole JSON.OBJKEYS K => all

- name: JSON array
  histories: [grown]
  create: JSON.SET K $ {"n":1} ; JSON.SET K $.list $array
  lines: |
    JSON.ARRLEN K .list => all ; JSON.TYPE K .list => *array* ; JSON.NUMINCRBY K .n 1 => "#"
    JSON.ARRAPPEND K .list 2 => all ; JSON.ARRPOP K .list => "2"
    JSON.SET K $.list[7] 7 => OK ; JSON.GET K $.list[7] => "[7]" ; JSON.GET K $.list[7,8] => "[7,123456789]"
    JSON.ARRINDEX K .list 0 10 20 => :-1 ; JSON.ARRINDEX K .list 1 -5 => all
    whole JSON.ARRINDEX K .list 1 => all ; whole JSON.ARRINSERT K .list 0 2 => all ; whole JSON.ARRTRIM K .list 1 -1 => all

- name: Bloom filter
  histories: [grown]
  create: BF.RESERVE K 0.000001 $size
  add: BF.ADD K $name
  many: BF.EXISTS K $name => :1
  lines: |
    BF.EXISTS K e007 => :1 ; BF.MEXISTS K e007 none => [:1 :0] ; BF.ADD K e007 => :0
    BF.CARD K => all ; BF.INFO K => 10 items ; BF.DEBUG K => 2 items
    BF.RESERVE T 0.01 $size => OK ; DEL T => :1
    once BF.ADD K a => :1 ; BF.MADD K b c => [:1 :1] ; BF.INSERT K ITEMS d => [:1]
    once whole BF.SCANDUMP K 0 => [:1 *] ; whole BF.LOADCHUNK T 1 $second => OK
