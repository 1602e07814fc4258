package lua

import "slices"

const (
	maxLocals   = 200 // in scope in one function, as in Redis
	maxUpvalues = 255 // of one function; Redis allows 60
	maxBlocks   = 500 // nested in one function, two for each loop; Redis allows 200 statements
	// maxCaptures bounds the upvalues of all functions of a text. Deeply nested functions could have many for each byte of it.
	maxCaptures = 1 << 20
)

// variable is a local variable.
type variable struct {
	name     string
	owner    *compiler
	block    *block
	register int32
	shadowed *variable
	isUsed   bool
}

// block is a scope of variables and labels.
type block struct {
	outer       *block
	depth       int
	firstLocal  int32
	hasUpvalues bool // a closure uses one of its variables
	labels      map[string]int32
	jumps       []labelJump // whose label is not known yet
}

// labelJump is a goto or a break.
type labelJump struct {
	label string
	pc    int32
}

// breakLabel follows each loop. It is a keyword, so no other label has this name.
const breakLabel = "break"

// declare gives names to the registers after the last local variable.
func (c *compiler) declare(names ...string) {
	for _, name := range names {
		if len(c.locals) == maxLocals {
			c.fail("function has more than %d local variables", maxLocals)
		}
		v := &variable{name: name, owner: c, block: c.block, register: int32(len(c.locals)), shadowed: c.visible[name]}
		c.visible[name] = v
		c.locals = append(c.locals, v)
	}
	c.releaseTemporaries()
}

func (c *compiler) releaseTemporaries() { c.useRegisters(int32(len(c.locals))) }

// resolve returns the register of a local variable, the index of an upvalue, or the constant with a global's name.
func (c *compiler) resolve(name string) (origin, int32) {
	v := c.visible[name]
	if v == nil {
		return fromGlobal, c.constant(c.intern(name))
	}
	v.isUsed = true
	if v.owner == c {
		return fromLocal, v.register
	}
	v.block.hasUpvalues = true
	return fromUpvalue, c.upvalue(v)
}

func (c *compiler) upvalue(v *variable) int32 {
	if index, ok := c.upvalues[v]; ok {
		return index
	}
	switch {
	case len(c.upvalues) == maxUpvalues:
		c.fail("function has more than %d upvalues", maxUpvalues)
	case c.captures == maxCaptures:
		c.fail("chunk has more than %d upvalues", maxCaptures)
	}
	c.captures++
	c.size += pointerSize
	source := capture{isLocal: true, index: v.register}
	if v.owner != c.outer {
		source = capture{index: c.outer.upvalue(v)}
	}
	index := int32(len(c.upvalues))
	c.upvalues[v] = index
	c.prototype.captures = append(c.prototype.captures, source)
	return index
}

func (c *compiler) beginBlock() {
	if c.block.depth == maxBlocks {
		c.fail("function has more than %d nested blocks", maxBlocks)
	}
	c.block = &block{outer: c.block, depth: c.block.depth + 1, firstLocal: int32(len(c.locals))}
}

func (c *compiler) endBlock() {
	b := c.block
	if b.hasUpvalues {
		c.emit(opClose, b.firstLocal, 0, 0)
	}
	for _, v := range slices.Backward(c.locals[b.firstLocal:]) {
		c.visible[v.name] = v.shadowed
	}
	c.locals = c.locals[:b.firstLocal]
	c.releaseTemporaries()
	c.resolveJumps(b)
	c.block = b.outer
}

// resolveJumps patches the jumps to the labels of a block, and passes the others to the enclosing block.
func (c *compiler) resolveJumps(b *block) {
	for _, jump := range b.jumps {
		target, found := b.labels[jump.label]
		switch {
		case found:
			c.patch(target, jump.pc)
		case b.outer != nil:
			b.outer.jumps = append(b.outer.jumps, jump)
		default:
			c.line = int(c.prototype.lines[jump.pc])
			if jump.label == breakLabel {
				c.fail("no loop to break")
			}
			c.fail("no visible label '%s' for goto", jump.label)
		}
	}
	b.jumps = nil
}

func (c *compiler) jumpTo(label string) {
	c.block.jumps = append(c.block.jumps, labelJump{label: label, pc: c.emit(opJump, 0, 0, 0)})
}

// label closes the variables of the blocks that a jump to it has left.
func (c *compiler) label(name string) {
	if _, found := c.block.labels[name]; found {
		c.fail("label '%s' already defined", name)
	}
	if c.block.labels == nil {
		c.block.labels = map[string]int32{}
	}
	c.block.labels[name] = c.emit(opClose, int32(len(c.locals)), 0, 0)
}

// endLoop ends the block around a loop.
func (c *compiler) endLoop() {
	if len(c.block.jumps) > 0 {
		c.label(breakLabel)
	}
	c.endBlock()
}
