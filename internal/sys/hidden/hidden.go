// Package hidden lets a public package offer calls to other packages of this module, but not to programs.
//
// The public package declares the calls as methods of an unexported type without fields. One of its exported types embeds a [Door] to
// that type, under an unexported name. Other packages pass the exported type to [Open].
//
// # Invariants
//
//   - A door adds no exported name, so the package's documentation shows nothing of it.
//   - Only this package can open a door, and programs cannot import it.
//   - Nothing is registered at run time. The compiler checks each call.
package hidden

// Door leads to the methods of T. It takes no memory as the first field of a struct.
type Door[T any] struct{}

func (Door[T]) leadsTo(T) {}

// Open returns the calls behind the door that Owner embeds.
func Open[Owner interface{ leadsTo(T) }, T any]() T {
	var calls T
	return calls
}
