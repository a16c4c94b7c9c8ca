// Package raw is a Redis client for benchmarks: many connections on one epoll, driven by one goroutine. It costs less CPU than the
// servers that it measures, which go-redis does not. The caller writes the requests and judges the replies; see Requests.
//
// It needs Linux.
package raw
