package collection

func setVerbs() []verb[set] {
	return []verb[set]{
		{"sadd", writes, 1, -1, always(addMembers)},
		{"srem", removes, 1, -1, removeEach(set.removeFromSet)},
		{"scard", reads, 0, 0, always(func(s set, _ [][]byte) { s.number(s.Len()) })},
		{"sismember", reads, 1, 1, always(func(s set, args [][]byte) { s.flag(s.hasMember(args[0])) })},
		{"smismember", reads, 1, -1, always(hasMembers)},
		{"smembers", reads, 0, 0, always(allMembers)},
		{"srandmember", reads, 0, 1, parseRandom("", Values, set.Len, nil)},
		{"spop", removes, 0, 1, parsePopMembers},
		{"sscan", reads, 2, 2, parsePage('m', wholeSet, func(s set, member, _ []byte) { s.add(member) })},
	}
}

func addMembers(s set, args [][]byte) {
	if s.loads(len(args)) {
		s.load(args)
		return
	}
	added := 0
	s.addInBulk(len(args), smallSet, func() {
		for _, member := range args {
			if s.addMember(member) {
				added++
			}
		}
	})
	s.number(added)
}

func (s set) addMember(member []byte) (added bool) {
	if s.addsInline() {
		added, fits := s.addInlineMember(member)
		if fits {
			return added
		}
		s.expand()
	}
	key := s.memberKey(member)
	if _, found := s.Get(key); found {
		return false
	}
	s.putElement(key, nil, smallSet)
	return true
}

func (s set) hasMember(member []byte) (found bool) {
	if s.inlined() {
		_, found = s.findInline(member)
	} else {
		_, found = s.Get(s.memberKey(member))
	}
	return found
}

func (s set) removeFromSet(member []byte) (existed bool) {
	if s.inlined() {
		return s.removeInline(member)
	}
	return s.removeElement(s.memberKey(member))
}

func hasMembers(s set, args [][]byte) {
	answers := make([][]byte, len(args))
	for i, member := range args {
		if s.hasMember(member) {
			answers[i] = []byte{}
		}
	}
	s.values(Flags, answers)
}

func parsePopMembers(args [][]byte) (do[set], error) {
	count, err := parsePopCount(args)
	return func(s set) {
		s.values(Members, nil)
		for member := range s.random(count, s.Len()) {
			s.add(member)
		}
		if s.bulky(len(s.List)) {
			s.removeAll(len(s.List), func(i int) []byte { return s.memberKey(s.List[i]) })
			return
		}
		for _, member := range s.List {
			s.removeFromSet(member)
		}
		if len(args) == 0 {
			s.single()
		}
	}, err
}

// addInlineMember changes nothing unless the member fits.
func (s set) addInlineMember(member []byte) (added, fits bool) {
	end, found := s.findInline(member)
	if found || isLong(member) {
		return false, found
	}
	stored := appendTextCell(make([]byte, 0, maxCell), member)
	if !s.staysSmallSet(stored) {
		return false, false
	}
	s.splice(end.from, end.to, stored, 1)
	return true, true
}

// staysSmallSet reports whether a set is small with one more member. An inline set of over smallSet members has only integers.
func (s set) staysSmallSet(member cell) bool {
	if s.Len() < smallSet {
		return true
	}
	if s.Len() == smallSet {
		for e := range s.inlineElements() {
			if !e.name.isInteger() {
				return false
			}
		}
	}
	return s.Len() < smallNumbers && member.isInteger()
}

func allMembers(s set, _ [][]byte) {
	s.allElements(Members, true, false)
	if s.LikeRedis {
		SortIntegers(s.List)
	}
}

// wholeSet is wholeHash for a set.
func wholeSet(s set) bool {
	if s.Len() > smallNumbers {
		return false
	}
	s.allElements(Page, true, false)
	return SortIntegers(s.List) || s.keepsOrder()
}
