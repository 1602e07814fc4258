package requests

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/integration/testkit/redis"
)

var null = redis.Reply{Text: "$-1\r\n"}

// checkReplies is property 1.
func (tr trial) checkReplies(commands []command, got, want []redis.Reply) error {
	if len(got) != len(want) {
		return fmt.Errorf("got %d replies, want %d: %s", len(got), len(want), excerpt(got))
	}
	for i := range want {
		d := tr.commandTable.describe(commands[i])
		ours := tr.essence(d, got[i], want[i])
		theirs := tr.essence(d, want[i], want[i])
		if ours != theirs {
			at := max(0, commonPrefix(ours, theirs)-40)
			return fmt.Errorf("reply %d, to %s, from byte %d: got %.200q, want %.200q", i+1, d.name, at, ours[at:], theirs[at:])
		}
	}
	return nil
}

// checkSuccess replaces checkReplies where Redis cannot say what is right.
func (tr trial) checkSuccess(got []redis.Reply) error {
	i := slices.IndexFunc(got, isError)
	if i < 0 || tr.sample.mayFail || tr.lacksAPrerequisite() || tr.scene.mistyped || tr.form.name == "aborted" {
		return nil
	}
	return fmt.Errorf("reply %d is %s", i+1, got[i].Line())
}

// essence returns the part of a reply that must be the same at both servers.
func (tr trial) essence(d description, reply, oracle redis.Reply) string {
	switch {
	case isError(reply) && isError(oracle) && tr.form.native != nil: // these protocols have their own words
		return "-"
	case isError(reply) || isError(oracle) || reply.IsNil():
		return reply.Raw()
	case d.isOneOf("ttl pttl httl hpttl"):
		return signs(reply)
	case d.has("nondeterministic_output") || d.isOneOf(unpredictable) || differsByDesign(d):
		return reply.Text[:1]
	case d.name == "get":
		return withoutCachedCount(reply.Raw())
	case d.name == "hgetall":
		return sorted(reply, 2)
	case d.has("nondeterministic_output_order"):
		return sorted(reply, 1)
	}
	return reply.Raw()
}

// unpredictable are the commands whose replies depend on time or chance, although they have no tip that says so.
const unpredictable = "xinfo|stream xinfo|consumers"

// signs replaces each positive number, such as a time to live, with a plus.
func signs(reply redis.Reply) string {
	if reply.Text[0] == ':' && reply.Number() > 0 {
		return "+"
	}
	text := reply.Text
	for _, item := range reply.Items {
		text += signs(item)
	}
	return text
}

// sorted returns a list in one order. Each of its elements has so many items.
func sorted(reply redis.Reply, width int) string {
	var elements []string
	for items := range slices.Chunk(reply.Items, width) {
		elements = append(elements, redis.Reply{Items: items}.Raw())
	}
	slices.Sort(elements)
	return reply.Text + strings.Join(elements, "")
}

// checkData compares the first and the last key of each dataset, after a write.
func (tr trial) checkData(s shape) (fault, err error) {
	var probes []command
	for _, d := range tr.datasets(s) {
		keys := d.keys()
		for _, key := range slices.Compact([]string{keys[0], keys[len(keys)-1]}) {
			types, err := tr.rig.redis.must(command{"TYPE", key})
			if err != nil {
				return nil, err
			}
			probes = append(probes, command{"TYPE", key}, command{"PTTL", key}, wholeRead(word(types[0]), key))
		}
	}
	want, err := tr.rig.redis.must(probes...)
	if err != nil {
		return nil, err
	}
	got, err := tr.rig.ours.pipeline(probes...)
	if err != nil {
		return nil, err
	}
	tr.form = forms[0]
	if fault := tr.checkReplies(probes, got, want); fault != nil {
		return fmt.Errorf("the data differs afterwards: %w", fault), nil
	}
	return nil, nil
}

// checkRefusal checks that a write past a limit has changed nothing. Redis must not have got the request yet.
func (tr trial) checkRefusal(s shape, got []redis.Reply) error {
	if len(got) != 1 || !namesALimit(got[0]) || !tr.sample.mayWrite() || !tr.hasOracle() {
		return nil
	}
	fault, err := tr.checkData(s)
	if fault != nil {
		return wrongReply{fmt.Errorf("replies: on %v, after %s: %w", s, got[0].Line(), fault)}
	}
	return err
}

func commonPrefix(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

func excerpt(replies []redis.Reply) string {
	return fmt.Sprintf("%.400q", redis.Reply{Items: replies[:min(len(replies), 3)]}.Raw())
}

// measure returns the bytes and the number of the strings in replies.
func measure(replies []redis.Reply) (bytes, elements int) {
	for _, reply := range replies {
		b, e := measure(reply.Items)
		bytes += len(reply.Text) + b
		elements += 1 + e
	}
	return bytes, elements
}
