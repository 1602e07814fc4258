package collection

func (c *Call) memberKey(member []byte) []byte { return c.elementKey('m', member) }

func setVerbs() []Verb {
	return []Verb{
		{"sadd", Set, writes, 1, -1, always(addMembers)},
		{"srem", Set, removes, 1, -1, removeEach((*Call).removeFromSet)},
		{"scard", Set, reads, 0, 0, always(func(c *Call, _ [][]byte) { c.number(c.Len()) })},
		{"sismember", Set, reads, 1, 1, always(func(c *Call, args [][]byte) { _, found := c.Get(c.memberKey(args[0])); c.flag(found) })},
		{"smismember", Set, reads, 1, -1, always(hasMembers)},
		{"smembers", Set, reads, 0, 0, always(allMembers)},
		{"srandmember", Set, reads, 0, 1, parseRandom("", Values, (*Call).Len, nil)},
		{"spop", Set, removes, 0, 1, parsePopMembers},
		{"sscan", Set, reads, 2, 2, parsePage('m', wholeSet, func(c *Call, member, _ []byte) { c.add(member) })},
	}
}

func addMembers(c *Call, args [][]byte) {
	added := 0
	c.addInBulk(len(args), smallSet, func() {
		for _, member := range args {
			key := c.memberKey(member)
			if _, found := c.Get(key); !found {
				c.putElement(key, nil, smallSet)
				added++
			}
		}
	})
	c.number(added)
}

func (c *Call) removeFromSet(member []byte) (existed bool) {
	return c.removeElement(c.memberKey(member))
}

func hasMembers(c *Call, args [][]byte) {
	list := make([][]byte, len(args))
	for i, member := range args {
		if _, found := c.Get(c.memberKey(member)); found {
			list[i] = []byte{}
		}
	}
	c.values(Flags, list)
}

func parsePopMembers(args [][]byte) (do, error) {
	count, err := parsePopCount(args)
	return func(c *Call) {
		c.values(Members, nil)
		for key := range c.random(count, c.Len()) {
			c.add(key[elementHead:])
		}
		if c.bulky(len(c.List)) {
			c.removeAll(len(c.List), func(i int) []byte { return c.memberKey(c.List[i]) })
			return
		}
		for _, member := range c.List {
			c.removeFromSet(member)
		}
		if len(args) == 0 {
			c.single()
		}
	}, err
}
