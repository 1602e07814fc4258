package web

import (
	"context"
	"slices"
)

// shownGroups is how many consumer groups of a stream an answer has.
const shownGroups = 200

// consumerGroup is a line of XINFO GROUPS.
type consumerGroup struct {
	text
	Consumers int64  `json:"consumers"`
	Pending   int64  `json:"pending"`
	Last      string `json:"last_delivered"`
	Lag       *int64 `json:"lag"` // nil if deleted entries make it unknown
}

// groups returns the first consumer groups, and how many there are.
func (s stream) groups(ctx context.Context) (first []consumerGroup, count int, err error) {
	a, err := s.do(ctx, "xinfo|groups")
	all := a.Nested()
	for _, group := range all[:min(len(all), shownGroups)] {
		pairs, _ := group.([]any)
		first = append(first, newConsumerGroup(pairs))
	}
	return first, len(all), err
}

func newConsumerGroup(pairs []any) (g consumerGroup) {
	for pair := range slices.Chunk(pairs, 2) {
		field, _ := pair[0].([]byte)
		word, _ := pair[1].([]byte)
		n, isNumber := pair[1].(int64)
		switch string(field) {
		case "name":
			g.text = textOf(word)
		case "consumers":
			g.Consumers = n
		case "pending":
			g.Pending = n
		case "last-delivered-id":
			g.Last = string(word)
		case "lag":
			if isNumber {
				g.Lag = &n
			}
		}
	}
	return g
}
