// Package export tests redis-cli --rdb and rondo export against real nodes, and loads the files into real servers. Its tests need the
// build tag blackbox:
//
//	go test -tags blackbox -v ./test/export
//
// With -short the tests of large keys, of many keys and of an unreachable partition are left out.
//
//	REDIS_8, VALKEY   the paths of those servers, each beside its client. A server whose variable is not set is skipped
//	EXPORT_ELEMENTS   the elements of each large key; 1,000,000
//	EXPORT_KEYS       the keys for which the CPU time is measured; 1,000,000
//	EXTRACT_KEYS      the strings in the backup of a cluster; 100,000
//	EXTRACT_ELEMENTS  the elements of each large key in that backup; 50,000
package export
