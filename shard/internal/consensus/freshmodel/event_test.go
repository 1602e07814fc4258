package freshmodel

import "strings"

// event says what happens in a step. Each %s of the text stands for a replica.
type event struct {
	text string
	a, b int
}

func (e event) String() string {
	text := e.text
	for _, replica := range []int{e.a, e.b} {
		text = strings.Replace(text, "%s", string(rune('A'+replica)), 1)
	}
	return text
}
