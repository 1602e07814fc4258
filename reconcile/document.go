package reconcile

import (
	"encoding/json"

	"github.com/ringraft/ringraft/internal/text/document"
)

// jsonDifference is a Difference in JSON. Bytes that are no text are in base64.
type jsonDifference struct {
	Kind Kind `json:"kind"`
	document.KeyField
	Here  *document.ValueField `json:"here"` // null: missing
	There *document.ValueField `json:"there"`
}

// MarshalJSON returns {"kind","key","here":{"value"},"there":{"value"}}. What is missing is null. Bytes that are no text are in key_base64 and
// value_base64.
func (d Difference) MarshalJSON() ([]byte, error) {
	doc := jsonDifference{Kind: d.Kind, KeyField: document.NewKey([]byte(d.Key))}
	if d.Here != nil {
		doc.Here = new(document.NewValue(d.Here))
	}
	if d.There != nil {
		doc.There = new(document.NewValue(d.There))
	}
	return json.Marshal(doc)
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (d *Difference) UnmarshalJSON(text []byte) error {
	var doc jsonDifference
	if err := json.Unmarshal(text, &doc); err != nil {
		return err
	}
	key, err := doc.KeyBytes()
	if err != nil {
		return err
	}
	*d = Difference{Key: string(key), Kind: doc.Kind}
	if doc.Here != nil {
		if d.Here, err = doc.Here.ValueBytes(); err != nil {
			return err
		}
	}
	if doc.There != nil {
		if d.There, err = doc.There.ValueBytes(); err != nil {
			return err
		}
	}
	return nil
}
