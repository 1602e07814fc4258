package httpapi

import "maps"

// schemas are the JSON documents of this front, for OpenAPI. Tests compare them with the Go types.
func schemas() object {
	return object{
		"Document":    object{"type": "object"},
		"State":       fields(object{"status": text("ok"), "warning": text("why the cluster has too few working replicas")}),
		"Set":         fields(valueFields(), lifeFields()),
		"Value":       fields(valueFields()),
		"Version":     fields(object{"version": number()}),
		"Keys":        fields(object{"keys": list(text("")), "keys_base64": list(bytes64())}),
		"Items":       fields(object{"items": list(fields(itemFields()))}),
		"Pairs":       fields(object{"items": list(fields(keyFields(), valueFields(), lifeFields()))}),
		"Versions":    fields(object{"items": list(fields(writtenFields()))}),
		"Deleted":     fields(object{"deleted": number(), "items": list(fields(writtenFields()))}),
		"Page":        fields(object{"items": list(fields(keyFields(), valueFields(), object{"version": number(), "ttl_ms": number()})), "next": text("the cursor of the next page; missing at the end")}),
		"Addition":    fields(additionFields()),
		"Number":      fields(object{"number": number(), "version": number()}),
		"Transaction": fields(object{"if": list(fields(compareFields())), "then": list(reference("Operation")), "else": list(reference("Operation"))}),
		"Operation": fields(object{
			"set": fields(keyFields(), valueFields(), lifeFields()), "add": fields(keyFields(), additionFields()),
			"expire": fields(keyFields(), object{"ttl": text("a time, or never")}),
			"delete": fields(keyFields()), "get": fields(keyFields()), "command": fields(keyFields(), commandFields()),
			"emit": fields(keyFields(), valueFields(), object{"outbox": text(""), "keep": text("the time after which the event expires, read or not, as 24h; by default it waits for all consumer groups")}),
		}),
		"Command":  fields(commandFields(), object{"ttl": text("of the whole collection, as 30s; default: unchanged")}),
		"Answer":   fields(valueFields(), listFields(), object{"found": flag(), "version": number(), "number": number()}),
		"Elements": fields(listFields(), object{"type": text("hash, list, set, zset or stream"), "next": text("the cursor of the next page; missing at the end")}),
		"Outcome":  fields(object{"met": flag(), "results": list(fields(itemFields(), listFields(), object{"number": number(), "id": text("of an event")})), "standing": list(fields(itemFields()))}),
		"Events": fields(object{"events": list(fields(keyFields(), valueFields(), object{
			"event": text("set, ttl, deleted, expired or evicted"), "large": flag(), "version": number(), "ttl_ms": number(),
		})), "next": text("the cursor to resume from")}),
		"Ask": fields(object{
			"owner": text("shown in lists and errors"), "ttl": text("of the lease, as 30s"), "wait": text("for the lock; default: no wait"),
			"shared": flag(), "units": number(), "of": number(),
		}),
		"Grant":        fields(object{"token": number()}),
		"Lease":        fields(object{"token": number(), "ttl": text("as 30s; default: unchanged")}),
		"Places":       fields(object{"places": list(fields(placeFields()))}),
		"Locks":        fields(object{"locks": list(fields(keyFields(), placeFields()))}),
		"Hold":         fields(object{"owner": text(""), "hold": text("how long, as 10m"), "units": number(), "of": number()}),
		"Confirmation": fields(object{"token": number(), "effects": list(reference("Operation"))}),
		"Beginning":    fields(object{"request": text("what identifies the work beside its name"), "keep": text("how long the result is kept, as 24h"), "ttl": text("of the lease"), "owner": text("")}),
		"Work":         fields(valueFields(), object{"done": flag(), "token": number(), "again": flag()}),
		"Completion":   fields(valueFields(), object{"token": number(), "request": text("as it began"), "keep": text("as 24h"), "effects": list(reference("Operation"))}),
		"Take":         fields(object{"units": number(), "rate": number(), "per": text("as 1m"), "burst": number()}),
		"Taken":        fields(object{"left": number()}),
		"EventsAsk":    fields(object{"group": text("of consumers"), "limit": number(), "wait": text("for the first event; default: no wait"), "lease": text("as 30s")}),
		"EventsTaken": fields(object{"events": list(fields(keyFields(), valueFields(), object{
			"id": text("the same whenever the event comes"), "time": text("when it was emitted"), "missed": number(), "failures": number(),
		})), "receipt": text("")}),
		"EventsSettled": fields(object{"receipt": text("that came with the events"), "failed": list(text("id"))}),
		"Outboxes":      fields(object{"outboxes": list(fields(keyFields()))}),
		"Outbox": fields(object{"events": number(), "oldest_ms": number(), "groups": list(fields(object{
			"group": text(""), "events": number(), "oldest_ms": number(),
		}))}),
		"Job": fields(valueFields(), object{
			"id": text("no other job has it"), "order": text("key of jobs that are done one after the other"), "priority": number(), "delay": text("as 10m"), "attempts": number(),
			"keep": text("how long it can be read after it is done"), "limit": number(), "schedule": text("a name, to push it again and again"), "cron": text("when, as 0 3 * * *"),
		}),
		"Pushed":     fields(object{"job": number(), "existed": flag()}),
		"Queue":      fields(queueFields()),
		"Queues":     fields(object{"queues": list(fields(queueFields()))}),
		"Pause":      fields(object{"paused": flag()}),
		"Claim":      fields(object{"jobs": number(), "lease": text("as 30s"), "wait": text("for a job; default: no wait"), "worker": text("shown in lists and errors")}),
		"Jobs":       fields(object{"jobs": list(fields(claimedFields()))}),
		"Settlement": fields(valueFields(), object{"job": number(), "token": number(), "outcome": text("done, again, next, dead or extend"), "reason": text(""), "time": text("until the next attempt, or of the lease"), "effects": list(reference("Operation"))}),
		"JobPage":    fields(object{"jobs": list(fields(claimedFields(), object{"due": text("a date"), "worker": text("")})), "next": text("the cursor of the next page; missing at the end")}),
		"JobChange":  fields(object{"change": text("retry or remove"), "jobs": list(number())}),
		"Count":      fields(object{"jobs": number()}),
		"Sagas":      fields(object{"sagas": list(fields(sagaFields())), "more": flag()}),
		"Saga":       fields(sagaFields()),
		"Correction": fields(object{"id": text("of the saga"), "correction": text("retry, undo, happened or not-happened"), "by": text("who decides this; the name of the user is kept in any case"), "why": text("needed for all but retry")}),

		"Problem": fields(object{"type": text("urn:ringraft:problem: and a word"), "title": text(""), "status": number(), "detail": text(""), "field": text("at fault")}),
	}
}

func keyFields() object {
	return object{"key": text("if it is UTF-8"), "key_base64": bytes64()}
}

func valueFields() object {
	return object{"value": text("if it is UTF-8"), "value_base64": bytes64()}
}

func lifeFields() object {
	return object{"ttl": text("as 30s or 1h30m, in whole milliseconds; default: no expiry"), "keep_ttl": flag(), "protect": flag()}
}

func itemFields() object {
	return merge(keyFields(), valueFields(), object{"found": flag(), "version": number(), "ttl_ms": number()})
}

func writtenFields() object {
	return merge(keyFields(), object{"version": number(), "found": flag()})
}

func placeFields() object {
	return object{"owner": text(""), "token": number(), "holds": flag(), "ttl_ms": number()}
}

func queueFields() object {
	return merge(keyFields(), object{"ready": number(), "delayed": number(), "claimed": number(), "behind": number(), "dead": number(), "done": number(), "paused": flag()})
}

func claimedFields() object {
	return merge(valueFields(), object{"job": number(), "token": number(), "attempts": number(), "id": text(""), "order": text(""), "reason": text("why the last attempt has failed")})
}

func sagaFields() object {
	return object{
		"name": text(""), "id": text(""), "status": text("doing, undoing, unknown, stuck, done or undone"), "started": text("a date"), "reason": text("why the last attempt has failed"),
		"state": fields(object{
			"step": text("the next one; missing at the end"), "undoing": flag(), "final": flag(), "begun": flag(), "until": text("a date"), "data": object{},
			"told":   fields(object{"happened": flag(), "undo": flag()}),
			"events": list(fields(object{"at": text("a date"), "step": text(""), "what": text(""), "by": text(""), "why": text("")})),
		}),
	}
}

func additionFields() object {
	return object{"delta": number(), "at_least": number(), "at_most": number(), "clamp": flag(), "ttl": text("as 30s")}
}

func compareFields() object {
	return merge(keyFields(), valueFields(), object{
		"absent": flag(), "present": flag(), "version": number(), "show": flag(),
		"command": fields(commandFields()), "at_least": number(), "at_most": number(),
	})
}

func commandFields() object {
	return object{"name": text("of a Redis command, such as hset"), "args": list(text("")), "args_base64": list(bytes64())}
}

func listFields() object {
	return object{"list": list(object{}), "list_base64": list(object{})}
}

// fields is an object of these properties, and no others.
func fields(properties ...object) object {
	return object{"type": "object", "properties": merge(properties...), "additionalProperties": false}
}

func merge(all ...object) object {
	merged := object{}
	for _, o := range all {
		maps.Copy(merged, o)
	}
	return merged
}

func text(doc string) object {
	if doc == "" {
		return object{"type": "string"}
	}
	return object{"type": "string", "description": doc}
}

func bytes64() object          { return object{"type": "string", "contentEncoding": "base64"} }
func number() object           { return object{"type": "integer", "format": "int64"} }
func flag() object             { return object{"type": "boolean"} }
func list(items object) object { return object{"type": "array", "items": items} }
