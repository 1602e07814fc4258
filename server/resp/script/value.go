package script

// Value is the answer of a script: nil, a bool, an int64, a string, a Status, a Failure, a Double,
// an Array, a Map or a Set.
type Value any

// Status is an answer such as OK.
type Status string

// Failure is an error as an answer. Its first word is the kind of error.
type Failure string

// Double is a number that may have a fraction.
type Double float64

// Array is a list.
type Array []Value

// Map is a list of pairs without a particular order.
type Map []Pair

// Pair is an element of a [Map].
type Pair struct{ Key, Value Value }

// Set is a list without a particular order.
type Set []Value
