package lru

// Hint finds the item at key, step by step, and asks for a hint.
func (c *Cache) Hint(slot uint16, key []byte, now uint32) bool {
	s := make([]Search, 1)
	s[0].Begin(c, slot, key)
	Fetch(s)
	_, found := s[0].Item()
	return found && c.old(s[0].node) && s[0].NoteRead()
}

// Oldest returns the item of partition 0 to evict next, of those that are neither protected nor sticky nor events. Items with
// stamps over began come last.
func (c *Cache) Oldest(p Policy, began uint64) (Ref, bool) {
	of := c.candidates(&c.partitions[0], allItems)
	return c.refIfAny(c.leastUsed(&of, p, began))
}

// Touch moves the item at key to the recently used end of its list if it is old, and returns it as
// it was before and after. Otherwise it does nothing. used is [Item.Used] from then on.
func (c *Cache) Touch(slot uint16, key []byte, used bool) (before, after Item, moved bool) {
	if !c.Old(slot, key) {
		return Item{}, Item{}, false
	}
	return c.Use(slot, key, used)
}

func (c *Cache) OldestSticky() (Ref, bool) {
	return c.refIfAny(c.candidates(&c.partitions[0], allItems).sticky.oldest)
}
