package exec

// The keyspace event "new" comes before the other events of a command that creates a key.

// TellsOf reports whether keyspace events are on, with one of these letters of the setting notify-keyspace-events.
func (t *Tx) TellsOf(letters string) bool {
	return t.named && t.source.groups.Settings.TellsOf(letters)
}

func (t *Tx) notifyNew(e *entry) {
	if t.TellsOf("n") {
		t.Notify(e.key, 'n', "new")
	}
}

// NotifyRecreation adds the event for an existing key that is about to be replaced. Redis deletes it first in RENAME, COPY and RESTORE.
func (t *Tx) NotifyRecreation(key []byte) {
	if !t.named {
		return
	}
	e := t.entryOf(key)
	t.fetch(e)
	if e.present {
		t.notifyNew(e)
	}
}

// Overwrite removes a key, and lets fill write it again. A key that existed does not count as new.
func (t *Tx) Overwrite(key []byte, fill func() error) error {
	existed := t.Remove(key)
	e := t.entryOf(key)
	events := e.events
	err := fill()
	if existed {
		e.events = events
	}
	return err
}
