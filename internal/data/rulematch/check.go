package rulematch

import (
	"errors"
	"fmt"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

// CheckAll returns why a list of rules is not valid, or nil. Their prefixes must ascend.
func CheckAll(rules []rule.Rule) error {
	prefixes := 0
	for i, r := range rules {
		if !coversDatabase(r) {
			prefixes++
		}
		if prefixes > rule.MaxRules {
			return fmt.Errorf("a cluster can have %d rules beside those for whole databases; remove one first", rule.MaxRules)
		}
		if i > 0 && rules[i-1].Prefix >= r.Prefix {
			return errors.New("the prefixes do not ascend")
		}
		if err := r.Check(); err != nil {
			return err
		}
	}
	return nil
}

func coversDatabase(r rule.Rule) bool {
	_, name := database.Split([]byte(r.Prefix))
	return len(name) == 0 && r.Prefix != database.EmptyKey
}
