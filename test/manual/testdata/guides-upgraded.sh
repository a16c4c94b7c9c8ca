# Release 0.9 founds a cluster with a manual upgrade, which is upgraded between two runs of its application. The files of 0.9 then get new passwords.
cp "$(command -v rondo)" rondo_0.10.0_amd64.deb
touch rondo_0.9.0_amd64.deb
this=$(rondo version | awk '{ print $2; exit }')
[[ $this != 0.9.* ]]
mkdir old; ln -s "$last_release" old/rondo
PATH=$top/old:$PATH
versions() { for host in 10.0.0.{1,2,3}; do admin $host info | sed -n 's/^rondo_version://p' | tr -d '\r'; done; }
count_old() { echo "$(versions | grep -c '^0\.9\.') nodes run 0.9" >>seen; }
all_finished() { [ $(grep -l 'all members run this release.*feature_level=10' machines/*/home/log | wc -l) = 3 ]; }

settings='upgrade.finish: manual' found_cluster
connect_app
count_old

follow upgrade "1. Check and back up.sh"
follow upgrade "2. Install and check each node.sh" >checks 2>&1 || true
echo "$(grep -c upgrade.accept checks) check has refused" >>seen
follow upgrade "1. Check and back up.2.sh"
follow upgrade "2. Install and check each node.sh" >checks
[ $(grep -c ^ok checks) = 3 ]
count_old
flows

stop_app
follow upgrade "3. Restart all nodes.sh"
echo "$(versions | grep -cxF "$this") nodes run this release" >>seen
eventually all_finished
start_app

change_password app
change_password default
stop_app
drain
