package collection

// Each data type has a Go type that wraps the [Call]. Its methods know the pairs of that data type, and its commands get it in place of the
// Call. A wrapper has no field of its own, so it costs as much as the pointer.
type (
	// hash has a pair for each field, and two more for each field with a deadline. An inline hash has no deadlines.
	hash struct{ *Call }
	// set has a pair for each member, unless it is inline.
	set struct{ *Call }
	// sortedSet has two pairs for each member, unless it is inline. The second half of the tree is in the order of scores.
	sortedSet struct{ *Call }
	// list has a pair for each element, unless it is inline. The rank of a pair is the index of its element.
	list struct{ *Call }
	// stream has the pairs that stream.go lists. It is never inline.
	stream struct{ *Call }
	// queue has the pairs that queue.go lists. It is never inline, and defers its changes, see deferred.go.
	queue struct{ *Call }
	// bitString is a bitmap or a HyperLogLog. It has no tree: its commands work on Call.Text, or on its parts.
	bitString struct{ *Call }
	// anyCollection has the data type that Call.Type names.
	anyCollection struct{ *Call }
)

// dataType is one of the types above.
type dataType interface{ ~struct{ *Call } }

// Code for several data types reaches the methods of one through these.
func (c *Call) hash() hash           { return hash{c} }
func (c *Call) sortedSet() sortedSet { return sortedSet{c} }
func (c *Call) list() list           { return list{c} }
func (c *Call) stream() stream       { return stream{c} }
func (c *Call) queue() queue         { return queue{c} }

// callOf returns the Call in a wrapper. Generic code cannot select the field.
func callOf[T dataType](t T) *Call { return struct{ *Call }(t).Call }
