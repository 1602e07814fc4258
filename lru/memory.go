package lru

// Memory holds the keys and values of a cache in the place of Go's heap. The tables and lists stay on the heap.
type Memory interface {
	// Take returns so many bytes, with any contents.
	Take(bytes int) []byte
	// Give returns a result of Take. Its bytes must stay until the cache's owner has dropped all values over [Lasting] that it has read.
	Give(b []byte)
	// NoteAccess is called before the cache reads or changes an item's key or value.
	NoteAccess(item []byte)
}

// NewIn returns an empty cache whose keys and values are in m. Nil is Go's heap.
func NewIn(m Memory) *Cache {
	c := New()
	c.cells.pool.memory = m
	c.cells.singles.memory = m
	c.cells.observer = m
	return c
}
