// Package compress is the leader's part of compression. It compresses the strings of a write in front of the log, learns dictionaries, and
// retires them.
//
// A scope is the keys of one rule, or those of one database without a rule. Each has its own dictionary:
//
//	sample keys as they are written → read their values → learn → groupop.StoreDictionary → use it once it is applied
//
// Nothing here is needed for safety, and nothing is stored. Package raftfsm refuses a write whose dictionary is gone, and keeps a dictionary
// that is still needed. So a new leader just continues with what the group has.
//
// See docs/decisions/0121-compression.md.
package compress
