package reqlog

// spreadPart is the part of a node's reads that a key must get, so that clients spread them over all nodes. Less cannot make a node much busier
// than the others.
const spreadPart = 0.05

// keySet is not changed once it is there.
type keySet map[string]struct{}

// Spreads reports whether clients should spread their reads of a key over all nodes: it is hot, or pinned.
func (l *Log) Spreads(key []byte) bool {
	spread := l.keys.spread.Load()
	if spread == nil {
		return false
	}
	_, found := (*spread)[string(key)]
	return found
}

// Pin names the keys whose reads are always spread.
func (l *Log) Pin(keys [][]byte) {
	k := l.keys
	k.mu.Lock()
	defer k.mu.Unlock()
	k.pinned = keys
	k.turnLocked()
	k.chooseLocked()
}

// chooseLocked decides which keys are spread: those that were hot in the last window.
func (k *keys) chooseLocked() {
	spread := keySet{}
	for _, key := range k.pinned {
		spread[string(key)] = struct{}{}
	}
	reads := k.reads.last
	for i := range reads.places[:reads.used] {
		p := &reads.places[i]
		if n := float64(p.sure()); n >= spreadPart*float64(reads.total) && n >= hotSamples*readEvery {
			spread[string(p.key)] = struct{}{}
		}
	}
	if len(spread) == 0 {
		k.spread.Store(nil)
	} else {
		k.spread.Store(&spread)
	}
}
