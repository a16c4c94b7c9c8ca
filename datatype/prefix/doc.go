// Package prefix finds the keyspace rule of a key: the rule with the longest prefix that the key's name has.
//
// A node has few rules, so a lookup tries them in turn. It does not allocate.
package prefix
