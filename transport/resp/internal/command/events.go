package command

import (
	"cmp"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/redis/datatype"
	"github.com/ringraft/ringraft/op"
)

// This file gives operations the keyspace events that Redis has for their commands.

// The classes of events, as in the setting notify-keyspace-events. Package datatype has those of collections.
const (
	genericEvents = 'g'
	stringEvents  = '$'
)

// classOf returns the class of the events of a command on elements.
func classOf(verb []byte) byte { return datatype.ByTag(byte(collection.Find(verb).Type)).Events }

// Apply executes the operation of a command, with its keyspace events.
func (t *Tx) Apply(cmd *Spec, o op.Op) op.Result {
	if e, ok := o.(op.Element); ok && t.Deliver != nil {
		pop := t.Deliver(e)
		res := t.apply(cmd, pop)
		t.Delivery = DeliveryOf(t.SlotHash(), pop, res)
		return res
	}
	return t.apply(cmd, o)
}

func (t *Tx) apply(cmd *Spec, o op.Op) op.Result {
	ofCommand := t.Overdraft()
	t.SetOverdraft(max(ofCommand, op.OverdraftOf(o)))
	defer t.SetOverdraft(ofCommand)
	if !t.Notifies() || op.Has(o, op.ReadOnly) {
		return t.run(o)
	}
	switch e := o.(type) {
	case op.Element:
		return t.applyToElements(cmd, e, o)
	case op.Pop:
		return t.applyToElements(cmd, e.Element, o)
	}
	key, before := t.SlotHash().KeyAt(o.(op.Keyful), 0), t.Writes()
	res := t.run(o)
	if t.Writes() == before {
		return res
	}
	switch o := o.(type) {
	case op.Delete:
		t.Notify(key, genericEvents, "del")
	case op.Expire:
		t.Notify(key, genericEvents, "expire")
	case op.Set:
		if t.Notify(key, stringEvents, "set"); o.TTL != 0 {
			t.Notify(key, genericEvents, "expire")
		}
	default:
		t.Notify(key, stringEvents, cmp.Or(cmd.Event, cmd.Name))
	}
	return res
}

func (t *Tx) applyToElements(cmd *Spec, e op.Element, o op.Op) op.Result {
	if classOf(e.Name) == byte(collection.Hash) && t.TellsOf(HashEvents) { // the write would remove them silently
		RemoveExpiredFields(t.Tx, e.Key)
	}
	notify := func(_ op.Result, changed bool) { t.notifyIf(changed, e, cmp.Or(cmd.Event, cmd.Name)) }
	if cmd.Notify != nil {
		notify = cmd.Notify(t, e)
	}
	before := t.Writes()
	res := t.run(o)
	if changed := t.Writes() != before; res.Err == nil {
		if notify(res, changed); changed && !t.Exists(e.Key) {
			t.Notify(e.Key, genericEvents, "del")
		}
	}
	return res
}

func notifyNothing(*Tx, op.Element) func(op.Result, bool) { return func(op.Result, bool) {} }

func (t *Tx) notifyIf(happened bool, e op.Element, event string) {
	if happened {
		t.Notify(e.Key, classOf(e.Name), event)
	}
}

// Change executes a command on elements as a part of another command.
func (t *Tx) Change(e op.Element) op.Result { return t.Apply(t.client.Find(e.Name), e) }
