// Package collection has the commands of Redis that change or read one hash, set, sorted set, list or stream, or the bits of a
// string. They are functions of a tree or string, and their arguments: no clock, no chance, no configuration. So each replica does
// them in its own memory, and a command is one entry of the log, however many elements there are.
//
//	verb.go     what a command is, and the table of all; call.go what it gets and answers
//	types.go    a Go type for each data type. Each wraps the [Call], which keeps only the methods that they share
//	hash.go     hashes; fieldend.go the deadlines of their fields
//	set.go      sets; order.go the order of small hashes and sets
//	sorted.go   sorted sets; ranges.go what ZRANGE and its relatives ask for
//	list.go     lists
//	inline.go   small collections without pairs: inlinesorted.go, inlinelist.go; cell.go their encoding, expand.go their end
//	stream.go   streams: streamadd.go XADD, streamread.go XRANGE and XREAD, trim.go what removes old entries
//	            fieldnames.go stores the field names of entries once
//	group.go    consumer groups: consumer.go consumers, readgroup.go XREADGROUP, pending.go and claim.go what is not acknowledged
//	            references.go removes entries with regard to the groups
//	queue.go    queues: job.go jobs, queuework.go push, claim and settle, queueschedule.go schedules
//	contents.go pages of any collection; scan.go those of HSCAN, SSCAN and ZSCAN
//	nested.go   answers with lists in lists; memory.go how a long answer reserves its memory
//	bitmap.go   bits of strings; bitfield.go numbers among them; hyperloglog.go strings that count different elements
//
// The first byte of a pair's key in the tree says what the pair is:
//
//	hash        f hash-of-field field -> value; see also fieldend.go
//	set         m hash-of-member member -> nothing
//	sorted set  m hash-of-member member -> score, and s score member -> nothing
//	list        e position -> element
//	stream      see stream.go
//
// The hashes give hashes and sets an order in which a scan can go on from a number.
package collection
