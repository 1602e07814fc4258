package op

// EachPart visits the operations that o contains, in all branches and at any depth. If it is no container, EachPart visits o itself.
func EachPart(o Op, visit func(Op)) {
	var parts [2][]Op
	switch o := o.(type) {
	case Txn:
		parts = [2][]Op{o.Then, o.Else}
	case Once:
		parts = [2][]Op{o.Txn.Then, o.Txn.Else}
	case Prepare:
		parts[0] = o.Ops
	case Decide:
		parts[0] = o.Ops
	case Series:
		parts[0] = o.Ops
	case Fenced:
		parts[0] = []Op{o.Op}
	default:
		visit(o)
	}
	for _, list := range parts {
		for _, part := range list {
			EachPart(part, visit)
		}
	}
}
