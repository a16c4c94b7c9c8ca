# The commands that TestMessages runs besides those of server/test/command/testdata/cost/commands.yaml, which explains the format.
#
# Only errors are checked: a command must fail exactly if it has "=> error". Each line has a connection of its own.
# $library is a library with the function f. The entry "cluster port" runs on that port. The test adds the HELP subcommands.

- name: connections
  lines: |
    PING ; ECHO a ; TIME ; SELECT 0 ; CONSISTENCY QUORUM ; AT ALL GET K ; AUTH nobody a => error ; HELLO 2 ; RESET ; QUIT
    CLIENT ID ; CLIENT INFO ; CLIENT LIST ; CLIENT SETNAME a ; CLIENT GETNAME ; CLIENT SETINFO LIB-NAME a ; CLIENT CAPA a
    CLIENT NO-EVICT ON ; CLIENT NO-TOUCH ON ; CLIENT REPLY ON ; CLIENT PAUSE 1 ; CLIENT UNPAUSE ; CLIENT KILL ID 999999 ; CLIENT UNBLOCK 999999
    HELLO 3 ; CLIENT TRACKING ON OPTIN ; CLIENT CACHING YES ; CLIENT GETREDIR ; CLIENT TRACKINGINFO ; CLIENT TRACKING OFF

- name: transactions
  lines: |
    WATCH K ; MULTI ; INCR K ; EXEC ; MULTI ; DISCARD ; UNWATCH
    MSET K 1 other 2 ; MGET K other ; RENAME other T ; MULTI ; INCR K ; INCR other ; EXEC
    SET K 1 ; WAIT 1 5000 ; WAITAOF 1 1 5000
    KEYINFO K ; MIGRATE 127.0.0.1 $port {c}missing 0 1000 ; SWAPDB 0 1 => error

- name: keys in many slots
  add: SET $name $value
  lines: |
    KEYS * ; SCAN 0 ; SCAN 0 COUNT 1000 ; DBSIZE ; RANDOMKEY ; INFO keyspace
    REPLCONF rdb-only 1 ; REPLCONF capa eof ; SYNC

- name: empty database
  lines: |
    KEYS * ; SCAN 0 ; RANDOMKEY ; FLUSHALL

- name: channels
  lines: |
    SUBSCRIBE a ; UNSUBSCRIBE a ; PSUBSCRIBE a* ; PUNSUBSCRIBE a* ; PUBLISH a b
    PUBSUB CHANNELS ; PUBSUB NUMPAT ; PUBSUB NUMSUB a ; PUBSUB SHARDCHANNELS ; PUBSUB SHARDNUMSUB K

- name: scripts
  lines: |
    EVAL return(1) 1 K ; EVAL_RO return(1) 1 K ; SCRIPT DEBUG NO ; SCRIPT KILL => error ; FUNCTION KILL => error
    SCRIPT LOAD return(2) ; EVALSHA $reply 1 K ; SCRIPT LOAD return(2) ; EVALSHA_RO $reply 1 K
    SCRIPT LOAD return(2) ; SCRIPT EXISTS $reply ; SCRIPT LOAD return(2) ; SCRIPT SHOW $reply ; SCRIPT FLUSH
    FUNCTION LOAD $library ; FCALL f 1 K ; FCALL_RO f 1 K ; FUNCTION LIST ; FUNCTION STATS ; FUNCTION DELETE lib
    FUNCTION LOAD $library ; FUNCTION DUMP ; FUNCTION RESTORE $reply REPLACE ; FUNCTION FLUSH

- name: administration
  lines: |
    ACL SETUSER u on ; ACL GETUSER u ; ACL DRYRUN u PING ; ACL LIST ; ACL USERS ; ACL DELUSER u ; ACL CAT ; ACL GENPASS ; ACL LOG ; ACL WHOAMI
    CONFIG SET maxmemory 1gb ; CONFIG GET maxmemory ; CONFIG SOURCE maxmemory ; CONFIG UNSET maxmemory ; CONFIG RESETSTAT ; CONFIG REWRITE => error
    COMMAND ; COMMAND COUNT ; COMMAND DOCS get ; COMMAND INFO get ; COMMAND LIST ; COMMAND GETKEYS GET K ; COMMAND GETKEYSANDFLAGS GET K
    LATENCY DOCTOR ; LATENCY GRAPH a => error ; LATENCY HISTOGRAM ; LATENCY HISTORY a ; LATENCY LATEST ; LATENCY RESET
    MEMORY DOCTOR ; MEMORY MALLOC-STATS ; MEMORY PURGE ; MEMORY STATS ; MODULE LIST ; SLOWLOG GET ; SLOWLOG LEN ; SLOWLOG RESET
    INFO everything ; DEBUG SLEEP 0 ; LASTSAVE ; ROLE ; SHUTDOWN ABORT => error ; MONITOR

- name: cluster port
  add: SET $name $value
  lines: |
    READONLY ; READWRITE ; ASKING ; SET K 1 ; GET K ; KEYS * ; SCAN 0 COUNT 1000 ; DBSIZE ; RANDOMKEY
    SSUBSCRIBE K ; SUNSUBSCRIBE K ; SPUBLISH K a
    CLUSTER INFO ; CLUSTER LINKS ; CLUSTER NODES ; CLUSTER SHARDS ; CLUSTER SLOTS ; CLUSTER MYSHARDID
    CLUSTER KEYSLOT K ; CLUSTER COUNTKEYSINSLOT 7365 ; CLUSTER GETKEYSINSLOT 7365 10
    CLUSTER MYID ; CLUSTER REPLICAS $reply ; CLUSTER MYID ; CLUSTER SLAVES $reply ; CLUSTER MYID ; CLUSTER COUNT-FAILURE-REPORTS $reply
    once FLUSHDB
