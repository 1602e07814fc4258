package lua

import "strings"

// CopyString returns a part of a longer string as a string of its own.
func (s *State) CopyString(part string) Value {
	s.Allocate(textSize + len(part))
	return s.newText(strings.Clone(part))
}

// StringOf returns a copy of bytes as a string.
func (s *State) StringOf(bytes []byte) Value {
	s.Allocate(textSize + len(bytes))
	return s.newText(s.recycler.stringOf(bytes))
}

// MakeString counts the memory of a string of a known size, and then calls build for it.
func (s *State) MakeString(size int, build func() string) Value {
	s.Allocate(textSize + size)
	return s.newText(build())
}

// Builder joins the parts of a string for a builtin, and counts their memory.
type Builder struct {
	state *State
	bytes []byte
}

// NewBuilder returns an empty builder.
func (s *State) NewBuilder() Builder { return Builder{state: s} }

// Add appends a part.
func (b *Builder) Add(part string) {
	if size := len(b.bytes) + len(part); size > cap(b.bytes) {
		size = max(size, cap(b.bytes)+min(cap(b.bytes), b.state.limits.Memory/slackShare), 64)
		b.state.Allocate(size - cap(b.bytes))
		b.bytes = append(make([]byte, 0, size), b.bytes...)
	}
	b.bytes = append(b.bytes, part...)
}

// Finish returns the string, and empties the builder.
func (b *Builder) Finish() Value {
	bytes := b.bytes
	b.bytes = nil
	b.state.Release(cap(bytes))
	return b.state.StringOf(bytes)
}
