package httpapi

import (
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/op/media"
)

const (
	jsonType  = "application/json"
	bytesType = media.Bytes
)

// maxAccept is how many bytes of an Accept list are read. Parsing a media type takes much longer
// than sending one.
const maxAccept = 4 << 10

// wantsBytes reports whether to answer with a value's bytes instead of JSON. That is so if the
// client prefers octet-stream, or does not accept JSON. In doubt the answer is JSON.
func wantsBytes(h http.Header) bool {
	list := strings.Join(h.Values("Accept"), ",")
	if list == "" || len(list) > maxAccept {
		return false
	}
	asJSON, byWildcard := quality(list, jsonType)
	asBytes, bytesByWildcard := quality(list, bytesType)
	switch {
	case asJSON == 0:
		return true
	case asBytes != asJSON:
		return asBytes > asJSON
	}
	return byWildcard && !bytesByWildcard
}

// quality returns the weight of a media type in an Accept list, in thousandths (RFC 9110, 12.5.1).
// byWildcard is true if only a wildcard matches. Invalid elements are ignored.
func quality(list, mediaType string) (q int, byWildcard bool) {
	kind, _, _ := strings.Cut(mediaType, "/")
	patterns := []string{"*/*", kind + "/*", mediaType} // the most precise one last
	precision := 0
	for element := range strings.SplitSeq(list, ",") {
		name, params, err := mime.ParseMediaType(element)
		if err != nil {
			continue
		}
		if p := 1 + slices.Index(patterns, name); p > precision {
			precision, q = p, weight(params)
		}
	}
	return q, precision != len(patterns)
}

func weight(params map[string]string) int {
	text, given := params["q"]
	if !given {
		return 1000
	}
	q, err := strconv.ParseFloat(text, 64)
	if err != nil || !(q >= 0 && q <= 1) {
		return 0
	}
	return int(q * 1000)
}
