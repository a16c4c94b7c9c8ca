// Package geo turns positions on the Earth into the scores of a sorted set, and areas into ranges of scores.
//
// The map is a grid of 2^26 columns of longitude and 2^26 rows of latitude. A score interleaves the bits of a column and a row:
//
//	bit     51   50   49   48  ...  1   0
//	        x25  y25  x24  y24 ...  x0  y0      x is the column, y the row
//
// So an aligned square of the grid, a cell, is one range of scores. The longitude 180 and the greatest latitude fall into one more
// column and row, and their scores have bit 53 or 52 set.
//
// The grid, the limits of the latitude and the radius of the Earth are Redis's (https://redis.io/commands/geoadd), and the tests of package
// command compare them with redis-server. Distances follow the haversine formula on a sphere.
package geo
