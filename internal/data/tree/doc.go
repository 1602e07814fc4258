// Package tree keeps sorted pairs of a key and a value in pages, as a B+tree. Hashes, sets, lists and
// streams are such trees: a change of one element writes a few small pages, however many elements there are.
//
//	page.go     a page: pairs, one after the other
//	search.go   searches in a page
//	leaf.go     packed leaves, which store the common bytes of their keys once
//	pack.go     when leaves are packed
//	separators.go  short keys in inner pages
//	scratch.go  memory for changed pages
//	tree.go     the tree: find, put, delete
//	changes.go  many changes at once
//	prefetch.go the pages of many keys at once
//	ranks.go    pairs by their position
//	head.go     what stands beside the root page
//	inline.go   a few elements without pairs
//
// The tree does not know where its pages are, see [Pages]. It depends on nothing but its arguments, so all
// replicas of a group make the same pages.
package tree
