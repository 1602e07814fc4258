package compress

import (
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/data/compressed"
)

// arrivalTime is how long a learned dictionary counts as being on its way through the log.
const arrivalTime = 5 * time.Second

// Progress returns the fields Dictionaries and Learning of a clusterop.RuleReport. Imports wait by them.
func (c *Compressor) Progress() (dictionaries, learning []string) {
	current := map[string]bool{} // a flush retires a dictionary before its scope hears of that
	for _, d := range c.group.FSM.Usage().Dictionaries() {
		if !d.Retired {
			current[d.Dictionary.Scope()] = true
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, s := range c.scopes {
		switch {
		case s.dictionary != nil && current[name]:
			dictionaries = append(dictionaries, name)
		case s.sample != nil && s.sample.full(), time.Since(s.announced) < arrivalTime:
			learning = append(learning, name)
		}
	}
	slices.Sort(dictionaries)
	slices.Sort(learning)
	return dictionaries, learning
}

// announce is called before the sample ends, so that Progress shows no gap. learned may be nil.
func (c *Compressor) announce(s *scope, learned *compressed.Dictionary) {
	if learned == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s.announced = time.Now()
}
