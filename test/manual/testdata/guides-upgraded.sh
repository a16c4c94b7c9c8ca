# Release 0.8 founds a cluster, which is upgraded under its application. The files of 0.8 then get new passwords.
cp "$(command -v rondo)" rondo_0.9.0_amd64.deb
touch rondo_0.8.0_amd64.deb
this=$(rondo version | awk '{ print $2; exit }')
[[ $this != 0.8.* ]]
mkdir old; ln -s "$last_release" old/rondo
PATH=$top/old:$PATH
versions() { for host in 10.0.0.{1,2,3}; do admin $host info | sed -n 's/^rondo_version://p' | tr -d '\r'; done; }
finished_nodes() { grep -l 'all members run this release.*feature_level=9' machines/*/home/log | wc -l; }
all_finished() { [ $(finished_nodes) = 3 ]; }

found_cluster
connect_app
echo "$(versions | grep -c '^0\.8\.') nodes run 0.8" >>seen

follow upgrade "1. Check and back up.sh"
follow upgrade "2. Upgrade each node.sh"
echo "$(versions | grep -cxF "$this") nodes run this release" >>seen
flows
echo "$(finished_nodes) nodes have finished" >>seen
follow upgrade "3. Finish.sh"
eventually all_finished
echo "$(finished_nodes) nodes have finished" >>seen
flows

change_password app
change_password default
stop_app
drain
