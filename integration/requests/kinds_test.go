package requests

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
)

// kindNames are the words that stand for keys in samples.
var kindNames = []string{"string", "number", "hash", "list", "set", "zset", "geo", "hll", "stream", "new", "lock"}

func isCollection(kind string) bool {
	return slices.Contains([]string{"hash", "list", "set", "zset", "geo", "stream"}, kind)
}

// text is the source of all values. They shrink with compression, as those of a cache do.
var text = sync.OnceValue(func() string { return string(cachevalue.Model(1).Value(0, 2*mib)) })

// value returns another value for each number. It has at least 8 bytes.
func value(number, size int) string {
	head := fmt.Sprintf("v%07d", number)
	size = max(0, size-len(head))
	if size > mib {
		return head + strings.Repeat(text(), size/len(text())+1)[:size]
	}
	start := number * 7919 % mib
	return head + text()[start:start+size]
}

// creation returns the commands that create a key. Each key has the few elements that samples name, and then those of the shape.
func creation(kind, key string, number int, s shape) []command {
	member := func(i int) string { return value(i, s.size) }
	switch kind {
	case "string":
		return []command{{"SET", key, value(number, s.size)}}
	case "number":
		return []command{{"SET", key, "10"}}
	case "hash":
		fill := filling(command{"HSET", key, "f", "1", "g", "2"}, s, func(i int) []string { return []string{value(i, 0), member(i)} })
		return append(fill, command{"HEXPIREAT", key, "4000000000", "FIELDS", "1", "g"})
	case "list":
		return filling(command{"RPUSH", key, "1", "2", "3"}, s, func(i int) []string { return []string{member(i)} })
	case "set":
		return filling(command{"SADD", key, "m", "n"}, s, func(i int) []string { return []string{member(i)} })
	case "zset":
		return filling(command{"ZADD", key, "1", "m", "2", "n"}, s, func(i int) []string { return []string{strconv.Itoa(3 + i), member(i)} })
	case "geo":
		return filling(command{"GEOADD", key, "13", "38", "m", "14", "38", "n"}, s, func(i int) []string {
			return []string{fmt.Sprint(13.01 + float64(i%100)/10), fmt.Sprint(38.01 + float64(i/100)/1000), member(i)}
		})
	case "hll":
		return filling(command{"PFADD", key, "m"}, shape{elements: min(s.size/100, 5000)}, func(i int) []string { return []string{value(i, 0)} })
	case "stream":
		return streamCreation(key, s)
	case "$tag":
		names := dataset{name: "string", shape: s}
		return filling(command{"SADD", key, "none"}, shape{elements: 10 * s.keys}, func(i int) []string { return []string{names.key(i)} })
	}
	return nil
}

// filling adds elements to the first command, and to further ones with the same name and key.
func filling(first command, s shape, element func(i int) []string) []command {
	commands := []command{first}
	perCommand := max(1, 256*kib/(s.size+elementOverhead))
	for i := range s.elements {
		if i > 0 && i%perCommand == 0 {
			commands = append(commands, slices.Clone(first[:2]))
		}
		last := &commands[len(commands)-1]
		*last = append(*last, element(i)...)
	}
	return commands
}

func streamCreation(key string, s shape) []command {
	commands := []command{{"XADD", key, "1-1", "f", "v"}, {"XADD", key, "2-1", "f", "v"}}
	for i := range s.elements {
		commands = append(commands, command{"XADD", key, fmt.Sprint("3-", i), "f", value(i, s.size)})
	}
	return append(commands,
		command{"XGROUP", "CREATE", key, "group", "0"},
		command{"XREADGROUP", "GROUP", "group", "me", "COUNT", "1", "STREAMS", key, ">"})
}

// wholeRead returns the command that reads all of a key. The type is a reply to TYPE.
func wholeRead(keyType, key string) command {
	switch keyType {
	case "hash":
		return command{"HGETALL", key}
	case "list":
		return command{"LRANGE", key, "0", "-1"}
	case "set":
		return command{"SMEMBERS", key}
	case "zset":
		return command{"ZRANGE", key, "0", "-1", "WITHSCORES"}
	case "stream":
		return command{"XRANGE", key, "-", "+", "COUNT", "100"}
	}
	return command{"GET", key}
}
