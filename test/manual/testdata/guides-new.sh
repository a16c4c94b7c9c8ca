# A new cluster of this release gets its application, new passwords, and every incident.
found_cluster
block production "6. Turn on the alerts.yaml" >prometheus.yml
prometheus --config.file prometheus.yml --web.listen-address 127.0.0.1:9090 >prometheus.log 2>&1 & prometheus=$!

redis-server --bind 10.0.0.9 --requirepass old-password --save '' >redis.log & redis=$!
echo 'import celery; app = celery.Celery(broker="redis://:old-password@10.0.0.9")' >broker.py
start_app
follow move "1. Check the old server.sh"
eval "$(edit='s/^rondo import.*/& >import.log 2>\&1 \&/' block move "2. Copy the data.sh")"; import=$!
eventually grep -q following import.log
flows
stop_app
kill -INT $import; wait $import
kill $redis
unset RONDO_TO_PASSWORD REDISCLI_AUTH # the real sudo would not pass them on
connect_app
REDISCLI_AUTH=$APP_PASSWORD redis-cli --tls --cacert ca.crt --user app -h 10.0.0.2 flushall | grep NOPERM

scraped() { [ "$(promtool query instant http://127.0.0.1:9090 'up == 1' | grep -c rondo)" = 3 ]; }
eventually scraped
kill $prometheus

# The incidents then use the changed files of rondo-cluster.
change_password app
change_password default

# As move.md says, Celery can lose the job that it is fetching when its node dies. So no job is under way at that instant.
hold; crash 10.0.0.3; resume
follow incidents "First look.sh" | grep DEGRADED
flows
follow incidents "A node is down.sh"

hold; crash 10.0.0.3; resume
rm -r machines/10.0.0.3/etc/rondo/data
flows
follow incidents "A dead disk.sh"
follow incidents "A dead disk.2.sh"
flows
# The new node has the backup's keys, and the restorable range keeps growing.
replaced=$(date -u +%FT%T.%3NZ)
restorable() { ssh 10.0.0.3 sudo rondo backup list | awk -v time=$replaced '$1 == "restorable" && $4 > time' | grep .; }
eventually restorable

step "a whole machine is lost, if possible that of the application's node"
lost=$(admin 10.0.0.2 -p 26379 sentinel get-master-addr-by-name mymaster | head -1)
[ $lost != 10.0.0.1 ] || lost=10.0.0.2 # the guides' commands need the first node
hold; crash $lost; resume
rm -r machines/$lost
edit="s/^old=.*/old=$lost new=10.0.0.4/" follow incidents "A dead disk.2.sh"
flows
ssh 10.0.0.4 sudo rondo admin backup replaced

follow incidents "A full disk.sh" | grep -x OK
admin 10.0.0.1 config set disk.reserve auto

hold
before=$(date -u +%FT%T.%3NZ)
admin 10.0.0.1 flushall | grep -x OK
[ "$(admin 10.0.0.1 exists later)" = 0 ]
stop_app
flush_is_listed() { flush=$(follow incidents "A wrong FLUSHALL.sh" 2>/dev/null | awk -v before=$before '$1 == "flush" && $2 >= before { print $2 }'); [ -n "$flush" ]; }
eventually flush_is_listed
edit="s/--at .*/--at $flush/" follow incidents "A wrong FLUSHALL.2.sh"
start_app
stop_app

for host in $(ls machines | grep -vx 10.0.0.1); do crash $host; rm -r machines/$host; done
no_quorum() { ssh 10.0.0.1 sudo rondo status | grep 'NO QUORUM'; }
eventually no_quorum
follow incidents "Lost quorum.sh"
edit='s/^old=.*/old=10.0.0.4 new=10.0.0.4/' follow incidents "A dead disk.2.sh"
edit='s/^old=.*/new=10.0.0.5/; s/--replace .old/--rack b/' follow incidents "A dead disk.2.sh"
ssh 10.0.0.5 sudo rondo status | grep -o 'All . nodes are up' >>seen

# Only nodes that began empty serve the waiting jobs.
ssh 10.0.0.5 sudo rondo admin ring wait --healthy
crash 10.0.0.1
sed -i 's/^nodes = .*/nodes = ["10.0.0.4", "10.0.0.5"]/' broker.py
drain
