package compressed

import (
	"sync"

	"github.com/klauspost/compress/zstd"
)

// A decoder takes 60 to 250 KiB, and about 15 µs to change its dictionary. So a dictionary keeps its decoders, as far as its node allows.
// The other dictionaries share spare decoders, of which there is about one for each core.

// decoder decodes the values of one dictionary.
type decoder struct {
	*zstd.Decoder
	dictionary ID
	counted    bool // a dictionary may keep it
}

// spares are idle decoders that no dictionary keeps.
type spares struct {
	decoders sync.Pool // of *decoder
}

// The spares for values with a dictionary, and without.
var sparesWith, sparesWithout spares

// Decoders bounds how many decoders the dictionaries of a node keep. Any goroutine may use it.
type Decoders struct {
	most int

	mu      sync.Mutex
	count   int
	keepers map[*Dictionary]int // how many decoders each has, also those in use
}

// NewDecoders returns a bound of so many decoders.
func NewDecoders(most int) *Decoders { return &Decoders{most: most, keepers: map[*Dictionary]int{}} }

// Serve lets a dictionary keep decoders within the bound. It may be called again.
func (ds *Decoders) Serve(d *Dictionary) { d.bound.CompareAndSwap(nil, ds) }

// Trim frees all idle decoders. The dictionaries that are read most get theirs back first.
func (ds *Decoders) Trim() {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	for d := range ds.keepers {
		freed := d.dropDecoders()
		ds.count -= freed
		ds.keepers[d] -= freed
		if ds.keepers[d] == 0 {
			delete(ds.keepers, d)
		}
	}
}

// admit counts one more decoder of a dictionary, if there is room.
func (ds *Decoders) admit(d *Dictionary) (admitted bool) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if ds.count >= ds.most {
		return false
	}
	ds.count++
	ds.keepers[d]++
	return true
}

func (d *Dictionary) dropDecoders() (dropped int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	dropped = len(d.kept)
	d.kept = nil
	return dropped
}

// decode fills no more than the capacity of b.
func (d *Dictionary) decode(frame, b []byte) ([]byte, error) {
	x, err := d.takeDecoder()
	if err != nil {
		return nil, err
	}
	defer d.giveDecoder(x)
	return x.DecodeAll(frame, b)
}

func (d *Dictionary) spares() *spares {
	if d == nil {
		return &sparesWithout
	}
	return &sparesWith
}

func (d *Dictionary) takeDecoder() (*decoder, error) {
	x := d.takeKept()
	if x != nil {
		return x, nil
	}
	x, found := d.spares().decoders.Get().(*decoder)
	switch {
	case !found:
		return newDecoder(d)
	case x.dictionary == d.ID():
		return x, nil
	}
	x.dictionary = d.id
	return x, x.ResetWithOptions(nil, zstd.WithDecoderDictDelete(), zstd.WithDecoderDicts(d.content))
}

func (d *Dictionary) takeKept() *decoder {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	last := len(d.kept) - 1
	if last < 0 {
		return nil
	}
	x := d.kept[last]
	d.kept = d.kept[:last]
	return x
}

func (d *Dictionary) giveDecoder(x *decoder) {
	if !x.counted && d != nil {
		ds := d.bound.Load()
		x.counted = ds != nil && ds.admit(d)
	}
	if !x.counted {
		d.spares().decoders.Put(x)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.kept = append(d.kept, x)
}

func newDecoder(d *Dictionary) (*decoder, error) {
	options := []zstd.DOption{zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(Longest), zstd.WithDecodeAllCapLimit(true)}
	if d != nil {
		options = append(options, zstd.WithDecoderDicts(d.content))
	}
	inner, err := zstd.NewReader(nil, options...)
	return &decoder{Decoder: inner, dictionary: d.ID()}, err
}
