package op

import "github.com/ringraft/ringraft/internal/data/collection"

// The limits of commands on elements.

func checkElement(key, name []byte, args [][]byte, writes bool, l Limits) *Error {
	if err := l.CheckKey(key); err != nil {
		return err
	}
	verb := collection.Find(name)
	if verb != nil && (verb.Type == collection.Queue) != (KindOf(key) == QueueKind) {
		return Invalid("name", "%.40q is no command for this key: queues have their own", name)
	}
	return checkCommand(verb, name, args, writes, l)
}

// checkCommand checks the command with a name. verb is nil if there is none.
func checkCommand(verb *collection.Verb, name []byte, args [][]byte, writes bool, l Limits) *Error {
	if verb == nil || verb.Writes() != writes {
		return Invalid("name", "%.40q is no such command", name)
	}
	if len(args) > MaxArguments {
		return Invalid("args", "are %d; the limit is %d. Send several commands", len(args), MaxArguments)
	}
	if n := BytesOf(args); n > MaxValueLimit && !l.TakesLongValues() {
		return Invalid("args", "have %d bytes; the limit is %d. Send several commands", n, MaxValueLimit)
	}
	if err := checkArguments(verb, args, l); err != nil {
		return err
	}
	if err := verb.Check(args); err != nil {
		return failed(err)
	}
	return checkReach(verb, args, l.MaxString())
}

// checkArguments checks the size of each element. An entry of a stream is one element, and so is a job.
func checkArguments(verb *collection.Verb, args [][]byte, l Limits) *Error {
	if err := verb.CheckNamesWithin(args, max(l.MaxElement(), MaxValueLimit)); err != nil {
		return Invalid("args", "%v", err)
	}
	n := BytesOf(args)
	if n <= l.MaxValue {
		return nil
	}
	if verb.Type == collection.Queue {
		return Invalid("args", "have %d bytes; the limit is %d (setting max-value-bytes)", n, l.MaxValue)
	}
	limit := l.MaxElement()
	if verb.Name == "stream|copy" {
		limit = l.maxStreamEntry()
	}
	for _, arg := range args {
		if len(arg) > limit {
			return Invalid("args", "one has %d bytes; the limit is %d%s", len(arg), limit, l.Remedy())
		}
	}
	if (verb.Name == "xadd" || verb.Name == "stream|add") && n > l.maxStreamEntry() {
		return Invalid("args", "have %d bytes; the limit is %d%s", n, l.maxStreamEntry(), l.Remedy())
	}
	return nil
}
