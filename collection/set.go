package collection

func setVerbs() []Verb {
	return []Verb{
		{"sadd", Set, writes, 1, -1, always(addMembers)},
		{"srem", Set, removes, 1, -1, removeEach((*Call).removeFromSet)},
		{"scard", Set, reads, 0, 0, always(func(c *Call, _ [][]byte) { c.number(c.Len()) })},
		{"sismember", Set, reads, 1, 1, always(func(c *Call, args [][]byte) { c.flag(c.hasMember(args[0])) })},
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
			if c.addMember(member) {
				added++
			}
		}
	})
	c.number(added)
}

func (c *Call) addMember(member []byte) (added bool) {
	if c.addsInline() {
		added, fits := c.addInlineMember(member)
		if fits {
			return added
		}
		c.expand()
	}
	key := c.memberKey(member)
	if _, found := c.Get(key); found {
		return false
	}
	c.putElement(key, nil, smallSet)
	return true
}

func (c *Call) hasMember(member []byte) (found bool) {
	if c.inlined() {
		_, found = c.findInline(member)
	} else {
		_, found = c.Get(c.memberKey(member))
	}
	return found
}

func (c *Call) removeFromSet(member []byte) (existed bool) {
	if c.inlined() {
		return c.removeInline(member)
	}
	return c.removeElement(c.memberKey(member))
}

func hasMembers(c *Call, args [][]byte) {
	list := make([][]byte, len(args))
	for i, member := range args {
		if c.hasMember(member) {
			list[i] = []byte{}
		}
	}
	c.values(Flags, list)
}

func parsePopMembers(args [][]byte) (do, error) {
	count, err := parsePopCount(args)
	return func(c *Call) {
		c.values(Members, nil)
		for member := range c.random(count, c.Len()) {
			c.add(member)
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

// addInlineMember changes nothing unless the member fits.
func (c *Call) addInlineMember(member []byte) (added, fits bool) {
	end, found := c.findInline(member)
	if found || isLong(member) {
		return false, found
	}
	stored := appendTextCell(make([]byte, 0, maxCell), member)
	if !c.staysSmallSet(stored) {
		return false, false
	}
	c.splice(end.from, end.to, stored, 1)
	return true, true
}

// staysSmallSet reports whether a set is small with one more member. An inline set of over smallSet members has only integers.
func (c *Call) staysSmallSet(member cell) bool {
	if c.Len() < smallSet {
		return true
	}
	if c.Len() == smallSet {
		for e := range c.inlineElements() {
			if !e.name.isInteger() {
				return false
			}
		}
	}
	return c.Len() < smallNumbers && member.isInteger()
}

func allMembers(c *Call, _ [][]byte) {
	if allFields(c, Members, true, false); c.LikeRedis {
		SortIntegers(c.List)
	}
}

func wholeSet(c *Call) bool {
	if c.Len() > smallNumbers {
		return false
	}
	allFields(c, Page, true, false)
	return SortIntegers(c.List) || c.keepsOrder()
}
