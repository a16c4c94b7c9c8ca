# The reader of the four guides. "follow PAGE HEADING" runs the next command block under that heading, and "edit" is a sed script for it.
step() { echo "== $SECONDS s: $*"; }
block() { step "$@" >&2; sed "${edit:-}" "blocks/$1 $2"; touch "blocks/$1 $2.used"; }
follow() { eval "$(block "$@")"; }
eventually() { local end=$((SECONDS + 90)); until "$@"; do ((SECONDS < end)) || { echo "never true: $*"; tail -n 30 ./*.log; exit 1; }; sleep 0.2; done; }
admin() { REDISCLI_AUTH=$(<rondo-cluster/passwords/default) redis-cli --tls --cacert rondo-cluster/ca.crt -h "$1" -p 7379 "${@:2}"; }
crash() { local pid=$(<machines/$1/home/pid); kill -9 $pid; wait $pid || true; }

# The application. No worker takes the jobs of the queue "later" until the end, so these jobs must survive every step.
work() { "$python" -m celery --quiet -A jobs worker --pool solo --without-mingle --without-gossip --without-heartbeat -Q $1 >>worker.log 2>&1 & worker=$!; }
start_app() { work now; "$python" jobs.py >>producer.log 2>&1 & producer=$!; flows; }
stop_app() { hold; kill $producer $worker; wait $producer $worker || true; rm hold held; }
missing() { comm -23 <(grep "^$1" accepted | sort) <(sort done); }
finished() { [ -z "$(missing $1)" ]; }
hold() { touch hold; eventually test -e held; eventually finished now; }
resume() { rm hold; sleep 0.3; rm held; }
exceeds() { (($(wc -l <done) > $1)); }
flows() { eventually exceeds $(($(wc -l <done) + 10)); }
touch accepted done

block production "2. Choose the settings.yaml" >shared.yml
follow production "3. Start the nodes.sh"
follow production "4. Limit the application's user.sh" | grep -x OK
follow production "5. Check the backups.sh"
cp rondo-cluster/ca.crt .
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
block move "3. Prepare the application.python" >broker.py
export APP_PASSWORD=$(<rondo-cluster/passwords/app)
start_app
REDISCLI_AUTH=$APP_PASSWORD redis-cli --tls --cacert ca.crt --user app -h 10.0.0.2 flushall | grep NOPERM

scraped() { [ "$(promtool query instant http://127.0.0.1:9090 'up == 1' | grep -c rondo)" = 3 ]; }
eventually scraped
kill $prometheus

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

cp "$(command -v rondo)" rondo_0.9.0_amd64.deb
touch rondo_0.8.0_amd64.deb
follow upgrade "1. Check and back up.sh"
edit="s/$lost/10.0.0.4/" follow upgrade "2. Upgrade each node.sh"
follow upgrade "3. Finish.sh"
for home in machines/*/home; do readlink /proc/$(<$home/pid)/exe; done | grep -c installed >>seen
flows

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
(($(grep -c ^later accepted) > 50))
work later
eventually finished later
kill $worker; wait $worker || true
step "$(wc -l <accepted) jobs were accepted, and $(sort done | uniq -d | wc -l) ran twice"
echo "$(missing . | wc -l) jobs are lost" >>seen

for file in blocks/*.{sh,yaml,python}; do [ -e "$file.used" ] || echo "$file has not run" >>seen; done
