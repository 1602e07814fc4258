package main

// One counter to which a thousand callers add: what they add at the same time as one write, and each addition as a write of its own.

const (
	addedTogether = "1,000 callers, one counter"
	addedAlone    = "1,000 callers, INCR of one key"
)

func counters() []measure {
	return []measure{
		loaded(addedAlone, "--op", "incr", "--clients", "1000", "--keys", "1"),
		loaded(addedTogether, "--op", "count", "--clients", "1000", "--keys", "1"),
	}
}

func counterTarget() target {
	of := func(name string) key { return key{rowCounters, name, ringraft, opsPerS} }
	return target{"additions to one counter, to INCR of one key", of(addedTogether), of(addedAlone), 0}
}
