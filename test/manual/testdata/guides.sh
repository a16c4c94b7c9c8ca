# The reader of the guides, for the stories guides-*.sh. "follow PAGE HEADING" runs the next command block under that heading, and "edit" is a sed script for it.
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
drain() {
	(($(grep -c ^later accepted) > 50))
	work later
	eventually finished later
	kill $worker; wait $worker || true
	step "$(wc -l <accepted) jobs were accepted, and $(sort done | uniq -d | wc -l) ran twice"
	echo "$(missing . | wc -l) jobs are lost" >>seen
}
touch accepted done

found_cluster() {
	block production "2. Choose the settings.yaml" >shared.yml
	echo "${settings:-}" >>shared.yml
	follow production "3. Start the nodes.sh"
	follow production "4. Limit the application's user.sh" | grep -x OK
	follow production "5. Check the backups.sh"
	cp rondo-cluster/ca.crt .
}
connect_app() {
	block move "3. Prepare the application.python" >broker.py
	export APP_PASSWORD=$(<rondo-cluster/passwords/app)
	start_app
}

# Celery keeps its connections, and so seldom logs in. This client logs in all the time, at each kind of port of every node.
# It reads its password from the file "password" in each round. A node that restarts may refuse the connection, but never the password.
log_in() { REDISCLI_AUTH=$2 timeout 10 redis-cli --tls --cacert ca.crt --user $1 -h $3 -p $4 ping 2>&1 || true; }
keep_logging_in() {
	local password host port
	while [ -e password ]; do
		password=$(<password)
		for host in 10.0.0.{1,2,3}; do
			for port in 6379 7379 26379 27379; do log_in $1 "$password" $host $port; done
			curl -sS -m 10 --cacert ca.crt -u "$1:$password" -H 'Rondo-Admin: 1' -o activity -w '%{http_code}\n' https://$host:18379/admin/activity 2>&1 || true
		done >>logins.log
		echo >>rounds
		sleep 0.1
	done
}
has_rounds() { (($(wc -l <rounds) >= $1)); }
whole_round() { eventually has_rounds $(($(wc -l <rounds) + 2)); }
# As in a crash, Celery can lose the job that it is fetching when its connection ends.
restart() { hold; ssh $1 'sudo systemctl restart rondo && sudo rondo admin ring wait --healthy' >/dev/null; resume; flows; whole_round; }

# change_password USER follows security.md. One node restarts while the user has two passwords, and another with its edited file.
change_password() {
	local name=$1 old=$(<rondo-cluster/passwords/$1) host
	echo $old >password; : >rounds; : >logins.log
	keep_logging_in $name & local client=$!
	whole_round
	edit="s/^user=app/user=$name/" follow security "Change a password.sh" >reply
	grep -x OK reply
	whole_round
	restart 10.0.0.1

	cp $file.new password.new; mv password.new password
	if [ $name = app ]; then stop_app; APP_PASSWORD=$(<password); start_app; fi
	whole_round
	follow security "Change a password.2.sh" >reply
	grep -x OK reply
	flows; whole_round
	restart 10.0.0.2

	rm password; wait $client
	step "$(grep -cx 'PONG\|200' logins.log) logins as $name have succeeded"
	if grep -iE 'WRONGPASS|NOAUTH|NOPERM|AUTH failed|authentication|invalid username|^4[0-9][0-9]$' logins.log worker.log producer.log; then exit 1; fi
	[ "$(tail -n 15 logins.log | grep -cx 'PONG\|200')" = 15 ]
	for host in 10.0.0.{1,2,3}; do log_in $name $old $host 7379 | grep -q WRONGPASS; done
	if grep -rlE "$old|$(printf %s $old | sha256sum | cut -c-64)" rondo-cluster machines/*/etc/rondo/rondo.yml machines/*/home; then exit 1; fi
}
