package web

import (
	"context"
	"math"
	"net/http"
	"slices"
)

// shownGroups is how many consumer groups of a stream an answer has.
const shownGroups = 50

// consumerGroup is a line of XINFO GROUPS.
type consumerGroup struct {
	text
	Consumers int64  `json:"consumers"`
	Pending   int64  `json:"pending"`
	Last      string `json:"last_delivered"`
	Lag       *int64 `json:"lag"` // nil if deleted entries make it unknown
}

// groups returns the consumer groups from the index in the parameter group on, and how many there are.
func (s stream) groups(ctx context.Context, r *http.Request) (page []consumerGroup, count int, err error) {
	first, err := number(r, "group", math.MaxInt32)
	if err != nil {
		return nil, 0, err
	}
	a, err := s.do(ctx, "xinfo|groups")
	all := a.Nested()
	for _, group := range all[min(len(all), first):min(len(all), first+shownGroups)] {
		pairs, _ := group.([]any)
		page = append(page, newConsumerGroup(pairs))
	}
	return page, len(all), err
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
