package redisload

import "fmt"

// OverKeys returns a script that adds up a Lua expression for the keys k1 to kN.
func OverKeys(n int, expression string) string {
	return fmt.Sprintf(`EVAL "local sum = 0 for i = 1, %d do local k = 'k' .. i sum = sum + (%s) end return sum" 0`, n, expression)
}

const (
	FillStrings = "redis.call('set', k, 1, 'px', i) and 1"
	FillSets    = "redis.call('sadd', k, 1) * redis.call('pexpire', k, i)"
	FillFields  = "redis.call('hset', k, 'f', 1) * redis.call('hpexpire', k, i, 'fields', 1, 'f')[1]"
)
