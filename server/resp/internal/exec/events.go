package exec

// Events adds keyspace events to the entries of a transaction. The event "new" comes before the others of a command that creates a key.
type Events struct {
	tx     *Tx
	named  bool // somebody may hear them
	leased bool // nobody does, and the event lease keeps it so until close; never together with named
}

func (v *Events) open(t *Tx) {
	v.tx = t
	if t.source.groups.Settings.TellsOf(NamedEvents) {
		v.leased = t.source.cfg.EventLease.BeginWrite()
		v.named = !v.leased
	}
}

func (v *Events) close() {
	if v.leased {
		v.tx.source.cfg.EventLease.EndWrite()
	}
}

// Named reports whether [Events.Notify] has an effect.
func (v *Events) Named() bool { return v.named }

// Notify adds a keyspace event to a key that the transaction has used. class is a letter of the setting notify-keyspace-events.
func (v *Events) Notify(key []byte, class byte, name string) {
	t := v.tx
	if !v.named {
		return
	}
	if e := t.loader.entryOf(key); t.err == nil {
		t.writeSet.save(e)
		e.events = append(e.events, append([]byte{class}, name...))
		t.memory.grow(len(name))
	}
}

// TellsOf reports whether keyspace events are on, with one of these letters of the setting notify-keyspace-events.
func (v *Events) TellsOf(letters string) bool {
	return v.named && v.tx.source.groups.Settings.TellsOf(letters)
}

func (v *Events) notifyNew(e *entry) {
	if v.TellsOf("n") {
		v.Notify(e.key, 'n', "new")
	}
}

// NotifyRecreation adds the event for an existing key that is about to be replaced. Redis deletes it first in RENAME, COPY and RESTORE.
func (v *Events) NotifyRecreation(key []byte) {
	if !v.named {
		return
	}
	e := v.tx.loader.entryOf(key)
	v.tx.loader.fetch(e)
	if e.present {
		v.notifyNew(e)
	}
}

// Overwrite removes a key, and lets fill write it again. A key that existed does not count as new.
func (v *Events) Overwrite(key []byte, fill func() error) error {
	existed := v.tx.Remove(key)
	e := v.tx.loader.entryOf(key)
	events := e.events
	err := fill()
	if existed {
		e.events = events
	}
	return err
}
