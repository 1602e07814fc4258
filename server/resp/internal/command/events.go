package command

import (
	"bytes"
	"cmp"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/redis/datatype"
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
	ofCommand := t.WriteSet().Overdraft()
	t.WriteSet().SetOverdraft(max(ofCommand, txnop.OverdraftOf(o)))
	defer t.WriteSet().SetOverdraft(ofCommand)
	if !t.Events().Named() || op.Has(o, op.ReadOnly) {
		return t.run(o)
	}
	switch e := o.(type) {
	case op.Element:
		return t.applyToElements(cmd, e, o)
	case op.Pop:
		return t.applyToElements(cmd, e.Element, o)
	}
	key, before := o.(op.Keyful).KeyAt(t.SlotHash(), 0), t.WriteSet().Count()
	res := t.run(o)
	if t.WriteSet().Count() == before {
		return res
	}
	for name := range bytes.FieldsSeq(cmd.AppendEvents(nil, o)) {
		t.Events().Notify(key, name[0], string(name[1:]))
	}
	return res
}

// HasFixedEvents reports whether AppendEvents knows the events of a write.
func (cmd *Spec) HasFixedEvents(o op.Op) bool {
	e, isElement := o.(op.Element)
	switch {
	case !isElement:
		return true
	case cmd.fixedEvents != nil:
		return cmd.fixedEvents(e)
	case cmd.Has(MaySkipFields):
		return false
	}
	return cmd.Notify == nil
}

// AppendEvents appends the events of an operation that changes its key, separated by spaces. Each begins with its class. Those of a new
// key, an emptied collection and expired fields are left out.
func (cmd *Spec) AppendEvents(b []byte, o op.Op) []byte {
	class := byte(stringEvents)
	switch o := o.(type) {
	case op.Delete:
		return append(b, "gdel"...)
	case op.Expire:
		return append(b, "gexpire"...)
	case op.Set:
		if o.TTL != 0 {
			return append(b, "$set gexpire"...)
		}
		return append(b, "$set"...)
	case op.Element:
		class = classOf(o.Name)
	case op.Pop:
		class = classOf(o.Name)
	}
	return append(append(b, class), cmp.Or(cmd.Event, cmd.Name)...)
}

func (t *Tx) applyToElements(cmd *Spec, e op.Element, o op.Op) op.Result {
	if classOf(e.Name) == byte(collection.Hash) && t.Events().TellsOf(HashEvents) { // the write would remove them silently
		RemoveExpiredFields(t.Tx, e.Key)
	}
	notify := func(_ op.Result, changed bool) { t.notifyIf(changed, e, cmp.Or(cmd.Event, cmd.Name)) }
	if cmd.Notify != nil {
		notify = cmd.Notify(t, e)
	}
	before := t.WriteSet().Count()
	res := t.run(o)
	if changed := t.WriteSet().Count() != before; res.Err == nil {
		if notify(res, changed); changed && !t.Exists(e.Key) {
			t.Events().Notify(e.Key, genericEvents, "del")
		}
	}
	return res
}

func notifyNothing(*Tx, op.Element) func(op.Result, bool) { return func(op.Result, bool) {} }

func (t *Tx) notifyIf(happened bool, e op.Element, event string) {
	if happened {
		t.Events().Notify(e.Key, classOf(e.Name), event)
	}
}

// Change executes a command on elements as a part of another command.
func (t *Tx) Change(e op.Element) op.Result { return t.Apply(t.client.Find(e.Name), e) }
