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
//
// # The format of dense pages
//
// Leaves of lists and streams are packed (tree/leaf.go). A leaf stores the bytes that all its keys share once, and a mask of their
// positions. Each element keeps the other bytes, usually one to three. These short keys have the same order, so commands search and change
// a leaf without unpacking it. A common prefix would not be enough, because both halves of a stream ID begin with equal bytes.
//
// A stream stores its field names once, in its root record (collection/fieldnames.go). An entry has the number of its list of names, and
// its values.
//
// Replacing a value stores only its leaf and the root, in any collection.
//
// The root of a hash says that no field has a TTL. Otherwise each command would look at the first leaf.
//
// Plain pages stay readable, and a tree can have both kinds. A leaf of over 256 bytes is packed when it gets a new element. Snapshots,
// splits and backups copy pages as they are. The root tells the format, so a restore can refuse a collection that needs a higher level.
package tree
