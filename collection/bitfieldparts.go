package collection

// BITFIELD can run on a string that is not in one piece of memory. It then costs what its fields cover, however long the string is.

// Parts is such a string.
type Parts interface {
	Len() int
	// Read returns a copy of the bytes from a position on and before another. Behind the string there are zeros.
	Read(from, to int) []byte
	// Write puts bytes at a position. It fills a gap before them with zeros.
	Write(at int, bytes []byte)
}

// TakesParts reports whether [Verb.DoOnParts] can do the command.
func (v *Verb) TakesParts() bool { return v.Name == "bitfield" || v.Name == "bitfield_ro" }

// DoOnParts is Do on a string in parts.
func (v *Verb) DoOnParts(text Parts, args [][]byte) Answer {
	if err := v.Check(args); err != nil {
		return Answer{Err: err}
	}
	fields, _ := fieldsOf(args) // Check has passed
	if _, size := writtenBy(fields); size > text.Len() {
		text.Write(size-1, []byte{0})
	}
	list := make([][]byte, len(fields))
	for i, f := range fields {
		first := int(f.at / 8)
		covered := text.Read(first, f.end())
		c := Call{Text: covered, Draft: func(int, int) []byte { return covered }}
		f.at %= 8
		c.doFields([]field{f})
		if c.changed {
			text.Write(first, covered)
		}
		list[i] = c.List[0]
	}
	return Answer{Shape: Numbers, List: list}
}
