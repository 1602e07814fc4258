package caller

import (
	"context"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
)

// CursorText returns a cursor as clients see it. "" means the start or the end.
func CursorText(at []byte) string { return base64.RawURLEncoding.EncodeToString(at) }

// ScanRange returns where a scan for a prefix begins and ends: the cursor, decoded from its text,
// and the last slot. If the prefix has a whole hash tag, all its keys are in the slot of the tag.
func (c *Caller) ScanRange(prefix, cursor string) (at []byte, last uint16, err *op.Error) {
	first, last := uint16(0), uint16(op.Slots-1)
	if _, tag, open := strings.Cut(prefix, "{"); open && strings.IndexByte(tag, '}') > 0 {
		first = c.Map().SlotOf([]byte(prefix))
		last = first
	}
	if cursor == "" {
		return op.ScanCursor(first, nil), last, nil
	}
	at, bad := base64.RawURLEncoding.DecodeString(cursor)
	if bad != nil {
		return nil, 0, op.Invalid("cursor", "%.64q does not come from a scan", cursor)
	}
	slot, _, err := op.SplitCursor(at)
	if err == nil && (slot < first || slot > last) {
		err = op.Invalid("cursor", "does not come from a scan with this prefix")
	}
	return at, last, err
}

// Scan scans from o.Cursor, in one group. It ends where the next slot belongs to another group. The
// result's Next is the cursor for the next call. It is empty after o.Last.
func (c *Caller) Scan(ctx context.Context, o op.Scan, opts Options) op.Result {
	if opts.Fence != nil {
		return op.Fail(errNotFenced(o))
	}
	var user *access.User // nil: may see all
	if c.inside != nil {
		if user = c.userOf(&opts); user.MayAll() {
			user = nil
		} else if user.May(access.Scan) {
			opts.User = access.System // and only what the user may read comes back
		}
	}
	if err := c.forbids(o, &opts); err != nil {
		return op.Fail(err)
	}
	first, _, err := op.SplitCursor(o.Cursor)
	if err != nil {
		return op.Fail(err)
	}
	last := o.Last
	for {
		o.Last = min(last, c.Map().Slots.Run(first))
		res := c.do(ctx, o, opts)
		if res.Err == errSplit { // by a new map
			continue
		}
		if user != nil {
			res.Items = slices.DeleteFunc(res.Items, func(it op.Item) bool { return !user.Reads(it.Key) })
		}
		if res.Err == nil && len(res.Next) == 0 && o.Last < last {
			res.Next = op.ScanCursor(o.Last+1, nil)
		}
		return res
	}
}
