package transfer

import (
	"fmt"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/datatype"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// highest are the limits of a cluster that has the highest max-value-bytes.
var highest = op.Limits{MaxValue: op.MaxValueLimit}

// Check returns why a cluster cannot store a key, however much room it has, or nil.
func Check(k Key, limits op.Limits) error {
	why := checkName(k, limits)
	if why == "" {
		why = checkValue(k, limits)
	}
	if why == "" {
		return nil
	}
	return fmt.Errorf("key %.200q in database %d: %s", k.Key, k.DB, why)
}

// CheckDatabase returns why a cluster cannot store keys in a database, or nil.
func CheckDatabase(db int, limits op.Limits) error {
	switch {
	case db < 0 || db >= database.Count:
		return fmt.Errorf("a cluster can have databases 0 to %d; move such keys at the source", database.Count-1)
	case limits.Databases != 0 && db >= limits.Databases:
		return fmt.Errorf("the cluster has databases 0 to %d; run ringraft cluster config set databases %d", limits.Databases-1, database.Count)
	}
	return nil
}

func checkName(k Key, limits op.Limits) string {
	if err := CheckDatabase(k.DB, limits); err != nil {
		return err.Error()
	}
	name := k.Name()
	db, _ := database.Split(name)
	switch {
	case highest.CheckKey(name) != nil:
		return fmt.Sprintf("its name has %d bytes, and the limit is %d; rename it at the source", len(k.Key), op.MaxLongKey)
	case db != k.DB:
		return "Ringraft uses its prefix for another database; rename it at the source"
	case op.CheckClientKey(name) != nil:
		return "Ringraft reserves its prefix; rename it at the source"
	}
	return ""
}

func checkValue(k Key, limits op.Limits) string {
	kind := datatype.ByName(k.Type)
	if !kind.Known() || kind.IsCollection() && kind.Element == datatype.Opaque {
		return fmt.Sprintf("its type %.40s cannot be loaded; convert or delete it at the source", k.Type)
	}
	longest := longestValue(k, limits)
	limit := valueLimit(k, limits)
	if longest <= limit {
		return ""
	}
	advice := "divide or delete it at the source"
	if longestValue(k, highest) <= valueLimit(k, highest) {
		advice = "run ringraft cluster config set max-value-bytes 16MiB"
	}
	return fmt.Sprintf("it has a value of %d bytes, and the limit is %d; %s", longest, limit, advice)
}

func valueLimit(k Key, limits op.Limits) int {
	switch {
	case k.Type != rdb.String:
		return limits.MaxElement()
	case k.MediaType != "":
		return limits.MaxValue
	}
	return limits.MaxString()
}

// longestValue returns the length of a string, or of the longest element. An entry of a stream counts as a whole if it is too long.
func longestValue(k Key, limits op.Limits) (longest int) {
	if k.Type == rdb.String {
		return k.From + len(k.Value)
	}
	for i := range k.Elements {
		e := &k.Elements[i]
		longest = max(longest, len(e.Name), len(e.Value))
		if len(e.Name) > collection.MaxName {
			longest = max(longest, len(e.Name)+len(e.Value))
		}
	}
	for i := range k.Entries {
		size := (&rdb.Part{Entries: k.Entries[i : i+1]}).Size()
		if size > collection.MaxLongEntry || !limits.TakesLongValues() {
			longest = max(longest, size)
		}
		for _, field := range k.Entries[i].Fields {
			longest = max(longest, len(field))
		}
	}
	return longest
}
