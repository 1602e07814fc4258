package op

// SeriesOps reads the operations of a series.
func (r *Decoder) SeriesOps() []Op {
	switch {
	case r.seriesSets != nil:
		return r.seriesWithSets()
	case !r.checking:
		return r.OpsUpTo("operations", MaxKeys)
	}
	for n := r.List("operations", MaxKeys); n > 0 && r.err == nil; n-- {
		r.checkOp()
	}
	return nil
}

// seriesWithSets reads a series, see Entry.SeriesSets.
func (r *Decoder) seriesWithSets() []Op {
	n := r.List("operations", MaxKeys)
	ops := make([]Op, 0, n)
	for ; n > 0; n-- {
		r.opsLeft = n
		spec := r.spec(inTxn)
		switch {
		case spec == nil:
			return nil
		case spec.Code == CodeSet:
			ops = append(ops, r.seriesSet())
		default:
			ops = append(ops, r.decoders[spec.Code](r))
		}
	}
	return ops
}

func (r *Decoder) seriesSet() Op {
	*r.seriesSets = append(*r.seriesSets, r.setFields())
	o := &(*r.seriesSets)[len(*r.seriesSets)-1]
	if KindOf(o.Key) != ValueKind { // a *Set gets no overdraft
		return *o
	}
	return o
}

// checkOp reads an operation of a series. The most frequent ones take no memory.
func (r *Decoder) checkOp() {
	spec := r.spec(inTxn)
	switch {
	case spec == nil:
	case spec.Code == CodeSet:
		r.setFields()
	case spec.Code == CodeElement:
		var few [8][]byte
		r.elementFields(few[:0])
	default:
		r.decoders[spec.Code](r)
	}
}
