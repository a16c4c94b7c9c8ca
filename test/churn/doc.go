// Package churn watches a ring of three real nodes whose keys come and go, and draws what it takes: keys with a TTL are written in a loop, and a queue is
// filled and emptied. What has expired and what was popped has to leave the disks, or they grow for ever.
//
//	CHURN        for so many seconds (600)
//	CHURN_KEYS   different keys, written in turn with a TTL of 30 s (2000000)
//	CHURN_RATE   keys written a second (8000)
//	CHURN_JOBS   jobs pushed and popped a second (2000)
//	CHURN_CHART  a file for the picture (SVG)
package churn
