# shellcheck shell=bash
# Sets REDIS_72, REDIS_74, REDIS_8 and VALKEY to the servers that .ci/tools has installed, unless they are set. Source it in the root of the repository.
if [ -x bin/redis72/bin/redis-server ]; then export REDIS_72=${REDIS_72:-$PWD/bin/redis72/bin/redis-server}; fi
if [ -x bin/redis74/bin/redis-server ]; then export REDIS_74=${REDIS_74:-$PWD/bin/redis74/bin/redis-server}; fi
if [ -x bin/redis8/bin/redis-server ]; then export REDIS_8=${REDIS_8:-$PWD/bin/redis8/bin/redis-server}; fi
if [ -x bin/valkey/bin/valkey-server ]; then export VALKEY=${VALKEY:-$PWD/bin/valkey/bin/valkey-server}; fi
