package client

import (
	"context"
	"encoding/hex"
	"fmt"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterid"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/transport/caller"
)

// TxnID names a transaction whose keys belong to several groups, to any client of the
// cluster. Each is used once.
type TxnID struct {
	home uint16 // the slot whose group decides
	id   [op.TxnIDSize]byte
}

// String returns the id as text, for ParseTxnID.
func (id TxnID) String() string { return fmt.Sprintf("%03x-%x", id.home, id.id) }

// ParseTxnID returns the id that text stands for, and refuses any other text.
func ParseTxnID(text string) (TxnID, error) {
	var id TxnID
	n, err := fmt.Sscanf(text, "%03x-", &id.home)
	if err == nil && n == 1 && len(text) == 4+2*op.TxnIDSize {
		_, err = hex.Decode(id.id[:], []byte(text[4:]))
	}
	if err != nil || id.String() != text || id.home >= op.Slots {
		return TxnID{}, op.Invalid("id", "is no transaction's id, as %s", TxnID{}.String())
	}
	return id, nil
}

// TxnOutcome is what became of a transaction.
type TxnOutcome uint8

// The outcomes of transactions.
const (
	// TxnUndecided means that the transaction is still running, or is forgotten. A group with few transactions remembers a
	// commit for an hour.
	TxnUndecided TxnOutcome = TxnOutcome(op.Undecided)
	TxnCommitted TxnOutcome = TxnOutcome(op.Committed)
	TxnAborted   TxnOutcome = TxnOutcome(op.Aborted)
)

// String returns the outcome's name.
func (o TxnOutcome) String() string { return op.Outcome(o).String() }

// GetTxn tells what became of a transaction over several groups. [Ticket.Txn] has its id,
// after an [UnknownOutcomeError]. Its answers are linearizable: a committed transaction
// is seen by all later linearizable reads.
func (c *Client) GetTxn(ctx context.Context, id TxnID) (TxnOutcome, error) {
	res, err := c.do(ctx, txnop.GetTxn{ID: id.id[:], Home: id.home}, Linearizable)
	return TxnOutcome(res.Number), err
}

// Txn returns the id of the transaction over several groups that the ticket is of.
func (t Ticket) Txn() (id TxnID, ok bool) {
	o, ok := caller.Ticket(t).Spanning()
	if ok {
		id.home = txnop.Home(clusterid.Hash(t.Cluster), o)
		copy(id.id[:], o.ID)
	}
	return id, ok
}
