package transfer

import (
	"context"
	"errors"
	"io"
	"strconv"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/dump"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/internal/recordfile"
	"github.com/ringraft/ringraft/op"
)

// Collections in exports and imports. A large one takes several lines.

func writeCollection(ctx context.Context, cmd *console.Invocation, out io.Writer, e client.Entry) error {
	var head rdb.Part
	if e.TTL > 0 {
		head.Deadline = time.Now().Add(e.TTL).UnixMilli()
	}
	err := dump.Remote(ctx, cmd.Client, e.Key).Read(head, func(part *rdb.Part) error {
		p := recordfile.Record{Key: e.Key, Part: part}
		if part.Deadline != 0 && part.HasFieldDeadlines() {
			m, err := cmd.Client.Map(ctx)
			if err != nil {
				return err
			}
			if m.FeatureLevel < op.Routine {
				dump.DropImpliedDeadline(part, 5000) // the scan was moments ago
			}
		}
		if part.Deadline != 0 && !part.More {
			p.TTL = e.TTL
		}
		return recordfile.Write(out, p)
	})
	if errors.Is(err, dump.ErrChanged) {
		cmd.Note("%s is incomplete: %v", console.Quoted(e.Key), err)
		return nil
	}
	return err
}

// collectionTxn returns the transaction that stores a line. It may be repeated, if the later lines of its key follow again.
func collectionTxn(p recordfile.Record) (txn client.Txn) {
	switch {
	case p.Part.From == 0:
		txn.Then = append(txn.Then, client.DeleteOp(p.Key))
	case p.Part.Type == rdb.List:
		txn.Then = append(txn.Then, client.CommandOp("ltrim", p.Key, "0", strconv.Itoa(p.Part.From-1)))
	default:
		txn.Then = append(txn.Then, client.StatOp(p.Key)) // the line may have no elements
	}
	for _, o := range dump.Commands([]byte(p.Key), p.Part) {
		txn.Then = append(txn.Then, dump.ClientOp(o))
	}
	if p.TTL > 0 {
		txn.Then = append(txn.Then, client.ExpireOp(p.Key, p.TTL))
	}
	return txn
}

// storeCollections stores lines of collections, and returns the error of each. Lines of different keys are stored at the same time.
func storeCollections(ctx context.Context, to setter, batch []recordfile.NumberedRecord) []error {
	errs, byKey := make([]error, len(batch)), map[string][]int{}
	for i, p := range batch {
		byKey[p.Key] = append(byKey[p.Key], i)
	}
	var keys sync.WaitGroup
	for _, lines := range byKey {
		keys.Go(func() {
			for n, i := range lines {
				if n > 0 && errs[lines[n-1]] != nil {
					errs[i] = op.Unavailable("an earlier line of the key was not stored")
				} else {
					_, errs[i] = to.Txn(ctx, collectionTxn(batch[i].Record))
				}
			}
		})
	}
	keys.Wait()
	return errs
}
