package recovery

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

// sentDictionaries knows which dictionaries a restore has brought to each group. Only one goroutine may use it.
type sentDictionaries struct {
	placed  placement.Map
	numbers backup.Dictionaries
	sent    map[groupDictionary]bool
}

type groupDictionary struct {
	group  uint64
	number int
}

func newSentDictionaries(placed placement.Map) *sentDictionaries {
	return &sentDictionaries{placed: placed, sent: map[groupDictionary]bool{}}
}

// takeMissing returns the records of the dictionaries that a slot's group still lacks. They count as sent from then on.
func (d *sentDictionaries) takeMissing(slot uint16, records []op.Adopted) (missing []op.Adopted) {
	for i := range records {
		dictionary := records[i].Dictionary
		if dictionary == nil {
			continue
		}
		needed := groupDictionary{d.placed.GroupOf(slot), d.numbers.Number(dictionary)}
		if !d.sent[needed] {
			d.sent[needed] = true
			missing = append(missing, groupop.DictionaryRecord(dictionary))
		}
	}
	return missing
}
